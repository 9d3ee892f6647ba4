/** A result line of `bun test`, with everything that was printed since the previous one. */
export interface TestResult {
  status: "pass" | "fail" | "skip" | "todo";
  name: string;
  output: string;
}

/** Matches a test's result line, and the optional `^` line below it that explains a failure such as a timeout. */
const RESULT = /\((pass|fail|skip|todo)\) (.*?)(?: \[[\d.]+m?s\])?\n((?: +\^ .*\n)?)/g;
/** Matches the start of the summary in which Bun repeats the failed and skipped tests. */
const RECAP = /^\d+ tests? (?:failed|skipped|todo):$/m;

/** Splits the output of `bun test` by test. Unlike the JUnit report, the output survives a crash. */
export function splitByTest(output: string): { results: TestResult[]; otherOutput: string } {
  const results: TestResult[] = [];
  let end = 0;
  for (const match of output.split(RECAP)[0]!.matchAll(RESULT)) {
    const [line, status, name, explanation] = match;
    results.push({
      status: status as TestResult["status"],
      name: name!,
      output: output.slice(end, match.index) + explanation,
    });
    end = match.index + line.length;
  }
  const nonFailures = results.filter(({ status }) => status !== "fail").map(result => result.output);
  return { results, otherOutput: nonFailures.join("") + output.slice(end) };
}

import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { CommandResult } from "../command.ts";

/** A test in the JUnit report of `bun test` or `ctest`. */
export interface TestCase {
  /** The name with its enclosing `describe` blocks, as Bun prints it: `outer > inner > test`. */
  name: string;
  status: "passed" | "failed" | "skipped";
  /** The test's output. Only ctest records it. */
  output: string;
  seconds: number;
}

export interface JUnitResult extends CommandResult {
  /** Undefined if the process exited without writing its report. */
  cases: TestCase[] | undefined;
}

/** Runs a test program that writes a JUnit report to `file`. */
export async function withJUnitReport(suite: (file: string) => Promise<CommandResult>): Promise<JUnitResult> {
  const directory = mkdtempSync(join(tmpdir(), "plasmid-junit-"));
  try {
    const file = join(directory, "junit.xml");
    const result = await suite(file);
    return { ...result, cases: existsSync(file) ? parseJUnit(readFileSync(file, "utf8")) : undefined };
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

const ELEMENT = /<testsuite\b([^>]*)>|<\/testsuite>|<testcase\b([^>]*?)(?:\/>|>(.*?)<\/testcase>)/gs;

function parseJUnit(xml: string): TestCase[] {
  const suites: string[] = [];
  const cases: TestCase[] = [];
  for (const [, suite, attributes, body = ""] of xml.matchAll(ELEMENT)) {
    if (suite !== undefined) suites.push(nameIn(suite));
    else if (attributes === undefined) suites.pop();
    else {
      // The outermost suite is the file.
      const name = [...suites.slice(1), nameIn(attributes)].join(" > ");
      // ctest reports a missing executable as skipped; count that as a failure.
      const isMissing = attributes.includes('status="notrun"') && !body.includes('<skipped message="SKIP_');
      const hasFailed = /<(failure|error)\b/.test(body) || isMissing;
      const status = hasFailed ? "failed" : body.includes("<skipped") ? "skipped" : "passed";
      const output = unescaped(/<system-out>(.*)<\/system-out>/s.exec(body)?.[1] ?? "");
      cases.push({ name, status, output, seconds: Number(/\btime="([^"]*)"/.exec(attributes)?.[1] ?? 0) });
    }
  }
  return cases;
}

function nameIn(attributes: string): string {
  return unescaped(/\bname="([^"]*)"/.exec(attributes)?.[1] ?? "");
}

const ENTITIES: Readonly<Record<string, string>> = { lt: "<", gt: ">", quot: '"', apos: "'", amp: "&" };

function unescaped(text: string): string {
  return text.replace(/&(?:#(\d+)|(\w+));/g, (entity, code?: string, name = "") =>
    code === undefined ? (ENTITIES[name] ?? entity) : String.fromCodePoint(Number(code)),
  );
}

export function countOf(cases: readonly TestCase[], status: TestCase["status"]): number {
  return cases.filter(test => test.status === status).length;
}

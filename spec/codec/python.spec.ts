import { describe, expect, test } from "bun:test";
import { findPython } from "../../scripts/tools/python.ts";
import { decode, encode } from "../../src/codec/index.ts";
import fc from "../support/fast-check.ts";
import { scaled } from "../support/long.ts";
import { fixedSeed, seeded } from "../support/random.ts";
import { graph } from "./arbitraries.ts";
import { corpus, generator, INTERESTING } from "./corpus.ts";
import { type Description, describeValue } from "./describe.ts";
import { overflowingValues } from "./repetitive-samples.ts";
import { freshVectors, keptVectors, type Vector } from "./vectors.ts";

const python = findPython();

/** Returns the answers of the Python decoder. */
function ask(questions: readonly (Pick<Vector, "bytes" | "buffers"> | string)[]): Description[] {
  const script = new URL("./python/describe.py", import.meta.url).pathname;
  const stdin = Buffer.from(questions.map(question => `${JSON.stringify(question)}\n`).join(""));
  const { exitCode, stdout, stderr } = Bun.spawnSync([python!, script], { stdin });
  expect({ exitCode, stderr: stderr.toString() }).toEqual({ exitCode: 0, stderr: "" });
  const lines = stdout.toString().trim().split("\n");
  expect(lines.length).toBe(questions.length);
  return lines.map(line => JSON.parse(line) as Description);
}

describe.skipIf(python === undefined)("a Python decoder written from docs/internals/format.md", () => {
  test("reads all stored and current vectors, and refuses those with code", () => {
    const vectors = [...keptVectors(), ...freshVectors()];
    const answers = ask(vectors);
    for (const [i, { name, value, code }] of vectors.entries()) {
      if (code) expect([name, answers[i]]).toEqual([name, { error: expect.stringContaining("code") }]);
      else expect([name, answers[i]]).toEqual([name, value]);
    }
  });

  test("reads messages with more shapes and strings than the tables hold", () => {
    const values = overflowingValues();
    expect(ask(values.map(value => encode(value).toHex()))).toEqual(values.map(value => describeValue(value)));
  }, 30_000);

  const graphs = scaled(100, 500);
  test(`reads ${graphs} random graphs as the codec does`, async () => {
    const seed = fixedSeed(7);
    const recipes = await fc.sample(graph, { numRuns: graphs, seed });
    const messages = recipes.map(({ build }) => encode(build(), { errorStacks: false }));
    const answers = ask(messages.map(bytes => bytes.toHex()));
    for (const [i, bytes] of messages.entries()) {
      expect([seed, i, answers[i]]).toEqual([seed, i, describeValue(decode(bytes))]);
    }
  });

  test(
    "answers each of 3,000 changed messages with a value or an error",
    seeded(5, async seed => {
      const random = generator(seed);
      const messages = await corpus();
      const mutants = Array.from({ length: 3000 }, () => {
        const bytes = messages[random() % messages.length]!.slice(0, 2000);
        bytes[random() % bytes.length] = INTERESTING[random() % INTERESTING.length]!;
        bytes[random() % bytes.length] = random();
        return bytes.toHex();
      });
      const refused = ask(mutants).filter(answer => JSON.stringify(answer).startsWith('{"error"')).length;
      expect(refused).toBeGreaterThan(500);
      expect(refused).toBeLessThan(2900);
    }),
    20_000,
  );

  test("refuses a truncated message with its own error type", () => {
    const cut = freshVectors().flatMap(({ bytes }) => {
      const size = bytes.length / 2;
      return [1, size >> 1, size - 1].filter(end => end < size).map(end => bytes.slice(0, end * 2));
    });
    for (const answer of ask(cut)) expect(answer).toHaveProperty("error");
  });
});

import { expect, test } from "bun:test";
import { errorChainText } from "../../src/base/text/error-chain.ts";

const titlesOf = (error: Error) =>
  errorChainText(error, 2048)
    .split("\n")
    .filter(line => !/^\s+at /.test(line));

test("a chain has the causes, and indents aggregated errors with theirs", () => {
  const errors = [new TypeError("first", { cause: "a string" }), 2];
  expect(titlesOf(new Error("outer", { cause: new AggregateError(errors, "all", { cause: null }) }))).toEqual([
    "Error: outer",
    "Caused by: AggregateError: all",
    "  Error 1 of 2: TypeError: first",
    "  Caused by: a string",
    "  Error 2 of 2: 2",
    "Caused by: null",
  ]);
});

test("each error has its code and other properties, however long its message or a property is", () => {
  const inner = Object.defineProperty(new Error("inner"), "code", { value: "EINNER" });
  const outer = Object.assign(new Error("outer"), { status: 503, code: "EOUTER", cause: inner });
  expect(titlesOf(outer).map(line => line.replaceAll("'", '"'))).toEqual([
    "Error: outer",
    '  code: "EOUTER"',
    "  status: 503",
    "Caused by: Error: inner",
    '  code: "EINNER"',
  ]);
  const large = Object.assign(new Error("x".repeat(9000)), { body: "y".repeat(9000), code: "ELARGE" });
  expect(errorChainText(large, 2048)).toMatch(/error-chain.spec.ts.*ELARGE/s);
});

test("a chain that fits is not cut, however unequal its errors are", () => {
  const [cause, detail] = ["c".repeat(5000), "d".repeat(1500)];
  const error = Object.assign(new Error("short", { cause: new Error("shorter", { cause }) }), { detail });
  const whole = errorChainText(error, Infinity);
  expect(whole).toContain(cause);
  expect(whole).toContain(detail);
  expect(errorChainText(error, whole.length)).toBe(whole);
  expect(errorChainText(error, whole.length - 1).length).toBeLessThan(whole.length);
});

test("an error has the line and column that a parser gave it, but not those of the engine", () => {
  expect(titlesOf(Object.assign(new SyntaxError("bad"), { line: 7001, column: 5002 })).slice(1)).toEqual([
    "  line: 7001",
    "  column: 5002",
  ]);
  expect(titlesOf(Object.assign(new SyntaxError("bad"), { line: 7001 })).slice(1)).toEqual(["  line: 7001"]);
});

test("a chain has both errors of a failed disposal", () => {
  const error = new SuppressedError(new Error("close"), new Error("work"), "both");
  expect(titlesOf(error).slice(1)).toEqual(["While disposing: Error: close", "Suppressed: Error: work"]);
});

test("a cycle, a getter that throws and a missing stack end no chain", () => {
  const inner = Object.assign(new RangeError("inner"), { stack: undefined });
  const outer = new Error("outer", { cause: inner });
  inner.cause = outer;
  Object.defineProperty(outer, "errors", { get: () => JSON.parse("") });
  expect(titlesOf(outer)).toEqual([
    "Error: outer",
    "Caused by: RangeError: inner",
    "Caused by: an error that is shown above",
  ]);
});

test("a long or wide chain is bounded, and says so", () => {
  const errors = Array.from({ length: 1000 }, (_, i) => new Error(`${i} ${"x".repeat(5000)}`));
  const wide = errorChainText(new AggregateError(errors), 16_384);
  for (const [i, error] of errors.entries()) error.cause = errors[i + 1];
  for (const text of [wide, errorChainText(errors[0]!, 16_384)]) {
    expect(text.length).toBeLessThanOrEqual(16_384);
    expect(text).toContain("Error: 62 x");
    expect(text).toEndWith("Further errors are omitted.");
  }
});

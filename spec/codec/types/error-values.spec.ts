import { afterAll, describe, expect, test } from "bun:test";
import { decode, encode, register, unregister } from "../../../src/codec/index.ts";
import { encodeError } from "../refused.ts";

type Placed = Error & { line?: unknown; column?: unknown; sourceURL?: unknown };

class AssignedError extends Error {
  constructor(line: unknown, column: unknown) {
    super("bad token");
    Object.assign(this, { line, column });
  }
}

class FieldsError extends Error {
  line = 77_000;
  column = 3;
  sourceURL = "table.csv";
}

function OldError(this: Error & { code: number }, message: string): void {
  this.message = message;
  this.code = 7;
}
OldError.prototype = Object.create(TypeError.prototype, { constructor: { value: OldError } });
const newOldError = (message: string) => Reflect.construct(OldError, [message]) as Error;

const classes = { AssignedError, FieldsError, OldError };
for (const [name, type] of Object.entries(classes)) register(name, type as never);
afterAll(() => {
  for (const name of Object.keys(classes)) unregister(name);
});

function placeOf(error: Error, options = {}): unknown[] {
  const { line, column, sourceURL } = decode(encode(error, options)) as Placed;
  return [line, column, sourceURL];
}

describe("the source position of an error", () => {
  test("a line and column assigned by the application are preserved", () => {
    for (const errorStacks of [true, false]) {
      expect(placeOf(new AssignedError(99_000, 2000), { errorStacks })).toEqual([99_000, 2000, undefined]);
    }
    expect(placeOf(new AssignedError("a,b", null))).toEqual(["a,b", null, undefined]);
  });

  test("they are also preserved when a decoded error is encoded again", () => {
    const decoded = decode(encode(new AssignedError(99_000, 2000))) as Error;
    expect(placeOf(decoded)).toEqual([99_000, 2000, undefined]);
  });

  test("fields named like JavaScriptCore's position fields are preserved", () => {
    expect(placeOf(new FieldsError())).toEqual([77_000, 3, "table.csv"]);
  });

  test("the position that JavaScriptCore recorded is omitted, even if the stack was replaced", () => {
    const recaptured = new Error("no");
    Error.captureStackTrace(recaptured);
    const errors = [new Error("no"), recaptured, Object.assign(new Error("no"), { stack: "elsewhere" })];
    for (const error of errors) expect(placeOf(error)).toEqual([undefined, undefined, undefined]);
  });
});

describe("a function that inherits from an error class", () => {
  test("its objects keep their class and properties", () => {
    const back = decode(encode(newOldError("gone"))) as Error;
    expect(Object.getPrototypeOf(back)).toBe(OldError.prototype);
    expect({ ...back }).toEqual({ message: "gone", code: 7 } as never);
  });

  test("a built-in with its prototype is refused", () => {
    const map = Object.setPrototypeOf(new Map([[1, 2]]), OldError.prototype);
    expect(encodeError(map).message).toContain("a Map that lost its prototype");
  });
});

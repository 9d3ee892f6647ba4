import type { ObjectRef } from "../../src/index.ts";
import { actor, Pool, task } from "./package.ts";

class HttpError extends Error {
  override readonly name = "HttpError";
  readonly response = { status: 503, json: () => undefined };

  get code(): string {
    return "E_HTTP";
  }
}

function fail(): never {
  const error = new AggregateError([new HttpError("first"), new RangeError("second", { cause: { id: 2 } }), 3], "all");
  error.errors[0].cause = error;
  throw Object.assign(error, { status: 502, socket: new WeakMap() });
}

export const throws = task(import.meta, "throws", (_?: unknown): number => fail(), { retries: 1, retryOn: () => true });
export const identity = task(import.meta, "identity", (value: number) => value);
export const yields = task(import.meta, "yields", function* () {
  yield 1;
  fail();
});
export const Throws = actor(
  import.meta,
  "Throws",
  class {
    constructor(atOnce: boolean) {
      if (atOnce) fail();
    }
    fail = (): number => fail();
  },
);

export const throwsRef = task(import.meta, "throwsRef", (isFreed: boolean): number => {
  const { store } = Pool.current;
  const input: ObjectRef = store.put("kept");
  if (isFreed) store.free(input);
  throw Object.assign(new Error("with a ref"), { input, status: 400 });
});

const scratch = new Uint8Array(4e6);
export const throwsScratch = task(import.meta, "throwsScratch", (): number => {
  // Runs while the failure waits for space.
  setTimeout(() => scratch.fill(2));
  throw Object.assign(new Error("with bytes"), { bytes: scratch.fill(1) });
});
export const scratchByte = task(import.meta, "scratchByte", () => scratch[0]!);

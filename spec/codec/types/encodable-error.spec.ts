import { afterAll, expect, test } from "bun:test";
import { Socket } from "node:net";
import { runInNewContext } from "node:vm";
import { encodableError } from "../../../src/codec/encodable-error.ts";
import { decode, encode, register, unregister } from "../../../src/codec/index.ts";

// biome-ignore lint/suspicious/noExplicitAny: the tests inspect arbitrary properties
const sent = (thrown: unknown): any => decode(encode(encodableError(thrown)));

class HttpError extends TypeError {
  override name = "HttpError";
  readonly #status: number;
  readonly retry = () => undefined;

  constructor(status: number, options?: ErrorOptions) {
    super(`status ${status}`, options);
    this.#status = status;
  }

  get status(): number {
    return this.#status;
  }
}

class Known extends Error {}
register("encodable.Known", Known);
afterAll(() => unregister("encodable.Known"));

test("an unregistered class keeps its built-in base, name, stack and getters", () => {
  const error = new HttpError(404);
  const copy = sent(error);
  expect(copy).toBeInstanceOf(TypeError);
  expect([copy.name, copy.message, copy.status, copy.stack]).toEqual(["HttpError", "status 404", 404, error.stack]);
  expect(Object.keys(copy)).toEqual(["name"]);
});

test("a registered class survives a property that cannot be encoded", () => {
  const copy = sent(Object.assign(new Known("x"), { code: "E_X", socket: new Socket(), cache: new WeakMap() }));
  expect(copy).toBeInstanceOf(Known);
  expect({ ...copy }).toEqual({ code: "E_X" });
});

test("errors, causes and suppressed errors are kept at any depth", () => {
  const inner = new AggregateError([new HttpError(500), "text", Symbol("own"), undefined], "inner");
  const copy = sent(new SuppressedError(new Error("outer", { cause: inner }), new HttpError(409), "both"));
  expect(copy).toBeInstanceOf(SuppressedError);
  expect(copy.suppressed.status).toBe(409);
  expect(copy.error.cause).toBeInstanceOf(AggregateError);
  const [first, ...others] = copy.error.cause.errors;
  expect([first.status, ...others]).toEqual([500, "text", "Symbol(own)", undefined]);
});

test("cycles and long chains are kept", () => {
  const first = new HttpError(0);
  let last = first;
  for (let i = 1; i <= 2000; i++) last = new HttpError(i, { cause: last });
  first.cause = last;
  const copy = sent(last);
  let at = copy;
  for (let i = 0; i < 2000; i++) at = at.cause;
  expect(at.status).toBe(0);
  expect(at.cause).toBe(copy);
});

test("nested data loses only the parts that cannot be encoded", () => {
  class Issue {
    path = ["a", 1];
  }
  const data = { at: new Date(5), bytes: Uint8Array.of(1), byId: new Map([[1, new Set([2n])]]) };
  const error = Object.assign(new Error("x"), { response: { ...data, json() {}, issues: [new Issue()] } });
  Object.defineProperty(error, "broken", { enumerable: true, get: () => JSON.parse("{") });
  expect({ ...sent(error) }).toStrictEqual({ response: { ...data, issues: [{ path: ["a", 1] }] } });
});

test("errors of the runtime keep their classes and codes", async () => {
  const aborted = sent(Object.assign(new DOMException("late", "TimeoutError"), { cause: new HttpError(504) }));
  expect(aborted).toBeInstanceOf(DOMException);
  expect([aborted.name, aborted.message, aborted.code, aborted.cause.status]).toEqual([
    "TimeoutError",
    "late",
    23,
    504,
  ]);
  const missing = await Bun.file("/no/such/file")
    .text()
    .catch(error => error);
  expect(sent(missing)).toMatchObject({ code: "ENOENT", path: "/no/such/file", message: missing.message });
  const unresolved = await import(`${import.meta.dir}/no-such-module.js`).catch(error => error);
  expect(sent(unresolved)).toMatchObject({ code: unresolved.code, message: unresolved.message });
  const foreign = sent(runInNewContext("new (class Far extends RangeError { status = 1 })('far')"));
  expect([foreign instanceof RangeError, foreign.message, foreign.status]).toEqual([true, "far", 1]);
});

test("other thrown values are kept, or described", () => {
  for (const value of [undefined, null, 0, "text", 1n, [1, [2]], { a: 1 }]) expect(sent(value)).toEqual(value);
  expect(sent({ status: 400, json() {} })).toEqual({ status: 400 });
  expect(sent(new Response("", { status: 418 }))).toContain("418");
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  expect(sent(proxy)).toBeString();
});

test("the number of copied objects is bounded", () => {
  const chain = (): object => ({
    get next() {
      return count++ < 100_010 ? chain() : () => undefined;
    },
  });
  let count = 0;
  let depth = 0;
  for (let at = sent(chain()); at !== undefined; at = at.next) depth++;
  expect(depth).toBe(100_000);
});

import { describe, expect, test } from "bun:test";
import { encodableError } from "../../../src/codec/encodable-error.ts";
import { decode, encode } from "../../../src/codec/index.ts";
import { SharedList } from "../../../src/collections/index.ts";
import { cleanUpAfterEach, freshStore } from "../../store/fresh.ts";

cleanUpAfterEach();

type ErrorClass = new (...args: unknown[]) => Error;

/** Returns the error classes among the globals, and in namespaces such as WebAssembly. */
function errorClasses(holder: object = globalThis): ErrorClass[] {
  return Object.getOwnPropertyNames(holder).flatMap(key => {
    const value = /^[A-Z]/.test(key) && key !== "Bun" ? Reflect.get(holder, key) : undefined;
    if (typeof value === "function") return value === Error || value.prototype instanceof Error ? [value] : [];
    return holder === globalThis && typeof value === "object" && value !== null ? errorClasses(value) : [];
  });
}

/** Only Bun itself can create these, so a copy is a plain error with their properties. */
const UNCONSTRUCTIBLE = ["BuildMessage", "ResolveMessage"];

const ROUTES: Record<string, (value: unknown) => unknown> = {
  encode: value => decode(encode(value)),
  put: value => (store => store.peek(store.put(value)))(freshStore()),
  "a collection": value => SharedList.from([value]).at(0),
  "a failed task": value => decode(encode(encodableError(Object.assign(value as object, { callback() {} })))),
};

const classes = [...new Set(errorClasses())].filter(type => !UNCONSTRUCTIBLE.includes(type.name));

test("the globals have error classes", () => expect(classes.length).toBeGreaterThan(12));

describe.each(Object.entries(ROUTES))("by %s", (_, send) => {
  test.each(classes.map(type => [type.name, type] as const))("%s keeps its class and its properties", (name, type) => {
    const error = name === "QuotaExceededError" ? new type("no", { quota: 1, requested: 2 }) : new type("no");
    const copy = send(Object.assign(error, { status: 507 })) as Error;
    expect(Object.getPrototypeOf(copy)).toBe(type.prototype);
    for (const key of ["name", "message", "code", "status", "quota", "requested"])
      expect([key, Reflect.get(copy, key)]).toEqual([key, Reflect.get(error, key)]);
  });
});

test("a QuotaExceededError passes through either runtime unchanged", () => {
  // [1, null, "QuotaExceededError", "no"]
  const message = `c900000019399401c0b2${Buffer.from("QuotaExceededError").toHex()}a26e6f`;
  const error = decode(Uint8Array.fromHex(message)) as DOMException & { quota: number; requested: null };
  expect([error instanceof DOMException, error.name, error.quota, error.requested]).toEqual([
    true,
    "QuotaExceededError",
    1,
    null,
  ]);
  expect(encode(error, { errorStacks: false }).toHex()).toBe(message);
});

test("a DOMException with that name stays a DOMException", () => {
  expect(Object.getPrototypeOf(decode(encode(new DOMException("no", "QuotaExceededError"))))).toBe(
    DOMException.prototype,
  );
});

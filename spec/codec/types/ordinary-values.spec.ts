// Values of the kinds that libraries return, built by hand. spec/libraries has those of the real packages.

import { describe, expect, test } from "bun:test";
import { PlasmidError } from "../../../src/base/errors.ts";
import { decode, encode, encodeAsync, register } from "../../../src/codec/index.ts";
import { SharedMap } from "../../../src/collections/index.ts";
import { TaskError, WorkerDiedError } from "../../../src/tasks/protocol/errors.ts";
import { encodeError } from "../refused.ts";

type Send = <T>(value: T) => T;

const WAYS: Record<string, Send> = {
  "a message": value => decode(encode(value)) as never,
  "a message with code": value => decode(encode(value, { code: true }), { code: true }) as never,
  "a collection": value => SharedMap.from([[1, { value }]]).get(1)!.value as never,
  "a deeply nested message": value => {
    let back = decode(encode(Array.from({ length: 300 }).reduce(inner => ({ inner }), value)));
    for (let i = 0; i < 300; i++) back = (back as { inner: unknown }).inner;
    return back as never;
  },
};

class HttpError extends TypeError {
  code = "E_HTTP";
  #status = 502;
  override get name() {
    return "HttpError";
  }
  get status() {
    return this.#status;
  }
}

for (const [way, send] of Object.entries(WAYS)) {
  describe(`in ${way}`, () => {
    test("an object with empty prototypes is plain data", () => {
      for (const root of [null, Object.prototype]) {
        const empty = Object.create(root, { [Symbol.toStringTag]: { value: "Params" } });
        const back = send(Object.assign(Object.create(Object.create(empty)), { id: "7", constructor: "x" }));
        expect(Object.entries(back)).toEqual([
          ["id", "7"],
          ["constructor", "x"],
        ]);
        expect(Object.getPrototypeOf(back)).toBe(root);
      }
    });

    test("a query result is its rows and their count, without the connection's state", () => {
      class R extends Array {
        static override get [Symbol.species]() {
          return Array;
        }
      }
      const hidden = { count: { value: 1 }, command: { value: "SELECT" }, state: { value: { secret: 1 } } };
      const back = send(Object.defineProperties(R.of({ id: 1 }), hidden));
      expect([back.constructor, [...back], Reflect.get(back, "count"), "state" in back]).toEqual([
        Array,
        [{ id: 1 }],
        1,
        false,
      ]);
    });

    test.each([false, true])("an error of an unknown class keeps its data (with unencodable parts: %p)", isMixed => {
      const response = { data: [1], ...(isMixed && { socket: new WeakMap() }) };
      const error = Object.assign(new HttpError("bad", { cause: new HttpError("inner") }), { response });
      const [back, outer] = send([error, new Error("fetch failed", { cause: error })] as const);
      const { name, message, code, stack, status } = back;
      expect([name, message, code, stack, status]).toEqual(["HttpError", "bad", "E_HTTP", error.stack, 502]);
      expect([back.constructor, back.response, (back.cause as HttpError).message]).toEqual([
        TypeError,
        { data: [1] },
        "inner",
      ]);
      expect(outer.cause).toBe(back);
    });

    test("a TaskError is still a TaskError", () => {
      const back = send(new TaskError("failed", { task: "t", pid: 1 }, new RangeError("why")));
      expect([back.name, back.code, back.task, String(back.cause)]).toEqual([
        "TaskError",
        "ERR_PLASMID_TASK",
        "t",
        "RangeError: why",
      ]);
      expect([TaskError, PlasmidError, WorkerDiedError].map(type => back instanceof type)).toEqual([true, true, false]);
    });
  });
}

test("an unregistered id in an error of an unknown class becomes its string", () => {
  const id = new (class {
    toJSON() {
      return "65e0";
    }
  })();
  const back = decode(encode(Object.assign(new HttpError(), { id, at: new Date(0) })));
  expect({ ...(back as object) }).toEqual({ code: "E_HTTP", id: "65e0", at: new Date(0) });
});

test("an unencodable value is still refused outside the error that also holds it", () => {
  const lock = new WeakMap();
  expect(encodeError({ error: Object.assign(new HttpError(), { lock }), lock }).path).toBe("$.lock");
});

test("an object that inherits data is refused, and a registered class with an empty prototype is kept", () => {
  encodeError(Object.create(Object.create({ inherited: 1 })));
  function Bag() {}
  Bag.prototype = Object.create(null);
  register("Bag", Bag);
  expect(decode(encode(Object.create(Bag.prototype))) instanceof Bag).toBe(true);
});

test("a FormData keeps its fields and files", async () => {
  const form = new FormData();
  for (const tag of ["a", "b"]) form.append("tag", tag);
  expect((decode(encode(form)) as FormData).getAll("tag")).toEqual(["a", "b"]);
  form.append("file", new File(["text"], "a.txt"));
  const file = (decode(await encodeAsync(form)) as FormData).get("file") as File;
  expect([file.name, await file.text()]).toEqual(["a.txt", "text"]);
});

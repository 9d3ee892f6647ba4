import type { ObjectRef } from "../../src/object/ref.ts";
import type { Body } from "../store/process.ts";

/** An object of the soak test. Its number and its size decide about all of its bytes. */
export interface Made {
  readonly number: number;
  readonly bytes: number;
  /** The numbers of the objects that it contains. */
  readonly parts: readonly number[];
}

/** The test's orders to a program. `id` is in the answer. */
export type Order =
  | { id: number; do: "put"; made: Made }
  | { id: number; do: "get" | "free" | "drop" | "export"; made: Made }
  | { id: number; do: "parse"; made: Made; text: string }
  | { id: number; do: "end" };

export interface Answer {
  readonly id: number;
  /** The code of an error, or WRONG with the difference. */
  readonly code?: string;
  readonly message?: string;
  readonly text?: string;
  /** The parts that were read, each with the code of its error. */
  readonly parts?: readonly (string | null)[];
}

interface Value {
  number: number;
  data: Uint32Array;
  parts: ObjectRef<Value>[];
}

/** A program of a node. It has refs to objects of all nodes, and checks every value that it reads. */
export const program: Body<[string]> = async ({ plasmid, say, hear }, directory) => {
  const store = plasmid.Store.open("main", { directory, mustExist: true });
  const refs = new Map<number, ObjectRef<Value>>();
  const dataOf = ({ number, bytes }: Made) =>
    Uint32Array.from({ length: bytes >>> 2 }, (_, i) => Math.imul(i + number, 0x9e3779b1));
  const check = (value: Value, number: number, made?: Made) => {
    const { data } = value;
    let isRight = value.number === number && (made === undefined || data.length === made.bytes >>> 2);
    for (let i = 0; i < data.length; i++) isRight &&= data[i] === Math.imul(i + number, 0x9e3779b1) >>> 0;
    if (!isRight) throw Object.assign(new Error(`object ${number} has other bytes`), { code: "WRONG" });
  };
  const codeOf = (error: unknown) => String((error as { code?: string }).code ?? error);
  const read = async (made: Made) => {
    const value = await store.get(refs.get(made.number)!, { timeout: 20_000 });
    check(value, made.number, made);
    const reading = value.parts.map(async (part, i) => {
      try {
        check(await store.get(part, { timeout: 20_000 }), made.parts[i]!);
        return null;
      } catch (error) {
        return codeOf(error);
      }
    });
    return { parts: await Promise.all(reading) };
  };
  const obey = async (order: Exclude<Order, { do: "end" }>): Promise<Partial<Answer>> => {
    const { made } = order;
    if (order.do === "put") {
      const parts = made.parts.map(part => refs.get(part)!);
      refs.set(made.number, await store.putAsync({ number: made.number, data: dataOf(made), parts }));
      return {};
    }
    if (order.do === "parse") {
      refs.set(made.number, store.parse<Value>(order.text));
      return {};
    }
    if (order.do === "get") return await read(made);
    if (order.do === "export") return { text: refs.get(made.number)!.export({ ttl: 8000 }) };
    if (order.do === "free") store.free(refs.get(made.number)!);
    refs.delete(made.number);
    return {};
  };
  // The refs and views that are no longer needed end with a collection.
  setInterval(() => Bun.gc(true), 500).unref();
  say("ready");
  for (;;) {
    const order = JSON.parse(await hear()) as Order;
    if (order.do === "end") break;
    obey(order).then(
      answer => say({ id: order.id, ...answer } as never),
      error => say({ id: order.id, code: codeOf(error), message: String(error) }),
    );
  }
  store.close();
  // The input is still open.
  process.exit();
};

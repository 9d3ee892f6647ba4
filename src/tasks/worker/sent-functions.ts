import { decode, encode } from "../../codec/index.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import type { TaskOptions } from "../task.ts";

type Run = (...args: never[]) => unknown;

/** A function, with the options of its task that a worker applies. */
export interface TaskFunction {
  readonly run: Run;
  readonly options: Pick<TaskOptions, "retryOn" | "retries" | "returns">;
}

/** Functions that a process keeps, because making one takes longer than a short task. */
const MOST = 1000;

const functions = new Map<string, TaskFunction>();

/** Puts a function with the variables that it captures into the store. @throws EncodeError */
export function putFunction(store: Store, { run, options }: TaskFunction): ObjectRef<Uint8Array> {
  const { retryOn, retries, returns } = options;
  return store.put(encode({ run, options: { retryOn, retries, returns } }, { code: true }));
}

/** The function that `putFunction` has put. */
export async function functionOf(store: Store, ref: ObjectRef<Uint8Array>): Promise<TaskFunction> {
  const key = String(ref);
  const known = functions.get(key);
  if (known !== undefined) return known;
  const sent = decode(await store.get(ref), { code: true }) as TaskFunction;
  if (functions.size === MOST) functions.clear();
  functions.set(key, sent);
  return sent;
}

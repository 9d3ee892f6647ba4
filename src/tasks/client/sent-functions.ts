import { retryAfterImport } from "../../codec/automatic/pending-import.ts";
import { Decoder, Encoder } from "../../codec/index.ts";
import { type ObjectRef, weakCopyOf } from "../../object/ref.ts";
import { refsOf, storeOfRef, valuesOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import type { Task, TaskSettings } from "./task.ts";

type Run = (...args: never[]) => unknown;

/** A task's function, with the options that are applied in the worker. */
export interface TaskFunction {
  readonly run: Run;
  readonly options: Pick<TaskSettings, "retryOn" | "retries" | "retryDelayMs" | "returns">;
}

/** Size of the cache of decoded functions. Compiling a function takes longer than running a short task. */
const MAX_CACHED_FUNCTIONS = 1000;

/** By the slot of the stored function, because formatting its ref would take longer than a short task too. */
const functions = new Map<number, { readonly ref: ObjectRef; readonly sent: TaskFunction }>();

/** A stored function, followed by the refs that it captures, if any. The arguments of each call keep those alive. */
export type SentCode = ObjectRef<Uint8Array> | [ObjectRef<Uint8Array>, ...ObjectRef[]];

interface SentFunction {
  readonly ref: ObjectRef<Uint8Array>;
  /** Weak copies of the captured refs. */
  readonly captured: readonly ObjectRef[];
  /** The encoded function, for detecting changes to captured variables. */
  readonly bytes: Uint8Array;
}

/** Serializes and stores the functions of tasks that have the `code` option. */
export class SentFunctions {
  readonly #last = new WeakMap<Task, SentFunction>();
  #encoder: Encoder | undefined;

  /** Stores the function with its current captured values, reusing the last object if unchanged. @throws EncodeError */
  put(store: Store, task: Task): SentCode {
    const known = this.#last.get(task);
    // A connected pool changes its store if the server has recreated it.
    const last = known && storeOfRef(known.ref) === store ? known : undefined;
    const { retryOn, retries, retryDelayMs, returns } = task.options;
    this.#encoder ??= new Encoder({
      code: true,
      automaticNames: true,
      acceptReferences: true,
      bufferThreshold: Infinity,
    });
    const bytes = this.#encoder.encode({ run: task.run, options: { retryOn, retries, retryDelayMs, returns } });
    const refs = this.#encoder.references.splice(0) as ObjectRef[];
    const isSame = last && Buffer.compare(last.bytes, bytes) === 0 && refs.every((r, i) => r.equals(last.captured[i]!));
    const ref = isSame ? last.ref : store.put(bytes);
    if (!isSame) this.#last.set(task, { ref, bytes, captured: refs.map(one => weakCopyOf(one)) });
    return refs.length === 0 ? ref : [ref, ...refs];
  }
}

/** Loads a function that `SentFunctions.put` stored. */
export async function functionOf(store: Store, code: SentCode): Promise<TaskFunction> {
  const ref = Array.isArray(code) ? code[0] : code;
  const cached = functions.get(ref.slot);
  if (cached?.ref.equals(ref)) return cached.sent;
  // Borrowed, because the cache outlives the call.
  const references = (Array.isArray(code) ? code.slice(1) : []).map(one => refsOf(store).borrow(one));
  const bytes = await store.get(ref);
  const decoder = new Decoder({ ...valuesOf(store).codec.decoder.resolveOptions, code: true }, true);
  const read = async (): Promise<unknown> => {
    try {
      return decoder.decode(bytes, null, references);
    } catch (error) {
      return await retryAfterImport(error, read);
    }
  };
  const sent = (await read()) as TaskFunction;
  if (functions.size === MAX_CACHED_FUNCTIONS) functions.clear();
  functions.set(ref.slot, { ref: weakCopyOf(ref), sent });
  return sent;
}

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

/** Functions above this encoded size are encoded only once, since redoing it for every call would be too slow. */
const MAX_REENCODED_BYTES = 256 * 1024;

/** A stored function, followed by the refs that it captures, if any. The arguments of each call keep those alive. */
export type SentCode = ObjectRef<Uint8Array> | [ObjectRef<Uint8Array>, ...ObjectRef[]];

interface SentFunction {
  readonly ref: ObjectRef<Uint8Array>;
  /** Weak copies of the captured refs. A function with any is encoded for every call, to get the refs themselves. */
  readonly captured: readonly ObjectRef[];
  /** The encoded function, for detecting changes to captured variables. Undefined once changes are ignored. */
  bytes: Uint8Array | undefined;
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
    if (last !== undefined && last.bytes === undefined) return last.ref;
    if (last?.captured.length === 0 && last.bytes!.length > MAX_REENCODED_BYTES)
      return freeze(task, last, `they exceed ${MAX_REENCODED_BYTES / 1024} KiB`);
    const { retryOn, retries, retryDelayMs, returns } = task.options;
    let bytes: Uint8Array;
    try {
      this.#encoder ??= new Encoder({
        code: true,
        automaticNames: true,
        acceptReferences: true,
        bufferThreshold: Infinity,
      });
      bytes = this.#encoder.encode({ run: task.run, options: { retryOn, retries, retryDelayMs, returns } });
    } catch (error) {
      if (last?.captured.length !== 0) throw error;
      return freeze(task, last, `they can no longer be encoded (${(error as Error).message})`);
    }
    const refs = this.#encoder.references.splice(0) as ObjectRef[];
    const isSame =
      last && Buffer.compare(last.bytes!, bytes) === 0 && refs.every((r, i) => r.equals(last.captured[i]!));
    const ref = isSame ? last.ref : store.put(bytes);
    if (!isSame) this.#last.set(task, { ref, bytes, captured: refs.map(one => weakCopyOf(one)) });
    return refs.length === 0 ? ref : [ref, ...refs];
  }
}

/** Warns, and uses the last stored version of the function for all further calls. */
function freeze({ name }: Task, sent: SentFunction, reason: string): ObjectRef<Uint8Array> {
  const text = `task "${name}" will not see changes to its captured variables, because ${reason}. Pass them as arguments or refs.`;
  process.emitWarning(text, "PlasmidWarning");
  sent.bytes = undefined;
  return sent.ref;
}

/** Loads a function that `SentFunctions.put` stored. */
export async function functionOf(store: Store, code: SentCode): Promise<TaskFunction> {
  const ref = Array.isArray(code) ? code[0] : code;
  const cached = functions.get(ref.slot);
  if (cached?.ref.equals(ref)) return cached.sent;
  // Borrowed, because the cache outlives the call.
  const references = (Array.isArray(code) ? code.slice(1) : []).map(one => refsOf(store).borrow(one));
  const bytes = await store.get(ref);
  const decoder = new Decoder({ ...valuesOf(store).codec.resolveOptions, code: true }, true);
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

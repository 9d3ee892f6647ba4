import type { EncodedValue } from "../../object/item.ts";
import { idText, isRefText, type ObjectRef } from "../../object/ref.ts";
import * as is from "../../rpc/schema.ts";
import { type GatedStore, inspectorOf, nodeAccessOf, refsOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { isJobOptions, type JobOptions } from "../../tasks/protocol/messages.ts";
import type { TaskCall } from "../../tasks/protocol/task-call.ts";
import type { Derivation } from "./graph.ts";
import { isId } from "./messages.ts";

/** A call in a form that retains no object: the argument list is a copy, and its refs are strings. */
export interface Recipe extends Derivation {
  readonly module: string;
  /** The version of the module that computes the results. Code that came with the call has none. */
  version?: string | undefined;
  readonly code: boolean;
  readonly each: boolean;
  readonly file: string | undefined;
  readonly options: JobOptions;
  readonly inband: Uint8Array;
  readonly buffers: readonly Uint8Array[];
  /** The ref string of each of the `inputs`, which includes the node that had it. */
  readonly refs: readonly string[];
  /** The indexes of the inputs that are arguments themselves, rather than inside one. */
  readonly needs: readonly number[];
  readonly near: string | undefined;
  /** Set if `task` is a method of the group with this number. */
  group?: number | undefined;
}

const isBytes = is.instanceOf(Uint8Array);
const isRefString = is.where(is.string, isRefText);

export const isRecipe = is.where(
  is.object<Recipe>({
    task: is.string,
    results: is.array(isId, 1),
    inputs: is.array(isId),
    bytes: is.count,
    maxLosses: is.count,
    losses: is.count,
    module: is.string,
    version: is.optional(is.string),
    code: is.boolean,
    each: is.boolean,
    file: is.optional(is.string),
    options: isJobOptions,
    inband: isBytes,
    buffers: is.array(isBytes),
    refs: is.array(isRefString),
    needs: is.array(is.count),
    near: is.optional(isRefString),
    group: is.optional(is.count),
  }),
  ({ inputs, refs, needs }) => refs.length === inputs.length && needs.every(index => index < inputs.length),
);

const NONE: readonly never[] = [];
const scratch = new Uint8Array(4096);

/**
 * Copies a call. Returns undefined if `accepts` rejects the size of its argument list and its number of refs.
 *
 * @param messages the store, opened with `openMessages`
 * @throws the errors of `Store.lease`
 */
export function recipeOf(
  messages: Store,
  call: TaskCall,
  accepts: (bytes: number, refCount: number) => boolean,
): Recipe | undefined {
  const length = nodeAccessOf(messages).copy(call.args, scratch, 0);
  if (length >= 0) {
    const list = { inband: scratch.slice(0, length), buffers: NONE, references: NONE };
    return accepts(length, call.results.length) ? withList(call, list, length) : undefined;
  }
  const { bytes = 0, references = 0 } = inspectorOf(messages).objectInfo(call.args) ?? {};
  if (!accepts(bytes, call.results.length + references)) return undefined;
  const lease = messages.lease(refsOf(messages).borrow(call.args));
  try {
    const list = lease.value as EncodedValue;
    return withList(call, { ...list, buffers: list.buffers.map(buffer => buffer.slice()) }, bytes);
  } finally {
    lease.finish();
  }
}

function withList(call: TaskCall, { inband, buffers, references }: EncodedValue, bytes: number): Recipe {
  const { task, module, version, code = false, each = false, file, options, near } = call;
  const inputs = references.length === 0 ? NONE : references.map(idText);
  const needed = call.needs && new Set(call.needs.map(idText));
  return {
    task,
    results: call.results.map(idText),
    inputs,
    bytes,
    maxLosses: options.retries,
    losses: 0,
    module,
    version,
    code,
    each,
    file,
    options,
    inband,
    buffers,
    refs: references.length === 0 ? NONE : references.map(String),
    needs: needed === undefined ? NONE : inputs.flatMap((id, i) => (needed.has(id) ? [i] : [])),
    near: near && String(near),
  };
}

/** The indexes of the inputs that the task is sure to read: its arguments, and its function if that is stored. */
export function directInputsOf({ needs, code, group, inputs }: Recipe): readonly number[] {
  // An actor's call lists only the arguments that are pending.
  if (group !== undefined) return [...inputs.keys()];
  return code ? [0, ...needs] : needs;
}

type CallRefs = Pick<TaskCall, "args" | "results" | "near" | "onNoCode"> & { readonly inputs: readonly ObjectRef[] };

/** The inverse of `recipeOf`. `inputs` and `results` are refs for those of the recipe. */
export function callOf(store: GatedStore, recipe: Recipe, { inputs, ...refs }: CallRefs): TaskCall {
  const { task, module, version, code, each, file, needs } = recipe;
  const { hasSignal: _, ...options } = recipe.options;
  return {
    task,
    module,
    options,
    ...refs,
    ...(version !== undefined && { version, isExact: true }),
    ...(code && { code }),
    ...(each && { each }),
    ...(file !== undefined && { file }),
    ...(inputs.length > 0 && { consumes: true }),
    ...(needs.length > 0 && { needs: needs.map(index => refsOf(store).borrow(inputs[index]!)) }),
  };
}

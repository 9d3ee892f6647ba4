import {
  DirectoryUnavailableError,
  InvalidArgumentError,
  LockTimeoutError,
  NodeUnavailableError,
  ObjectLostError,
  StoreFullError,
  VersionError,
} from "../../base/errors.ts";
import { errorChainText, truncateMiddle } from "../../base/text/error-chain.ts";
import { warnOnce } from "../../base/warnings.ts";
import { REDUCE } from "../../codec/classes/serializers.ts";
import { encodableError } from "../../codec/encodable-error.ts";
import { storedError } from "../../codec/wire/errors.ts";
import { Code } from "../../native/code.ts";
import type { EncodedCopy } from "../../object/encoded.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { now, sleep } from "../../runtime/time/clock.ts";
import { inspect } from "../../runtime/values/values.ts";
import { type GatedStore, gateOf, pendingOf, valuesOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { OVERFLOW_DELAY_MS } from "../../store/timeouts.ts";
import { FAILURE_RETRY_MS, FAILURE_SPACE_TIMEOUT_MS } from "../timeouts.ts";
import { withoutFingerprints } from "./definitions.ts";
import {
  ActorDiedError,
  ActorNameTakenError,
  TaskCancelledError,
  TaskError,
  type TaskPlace,
  TaskUnknownError,
  WorkerDiedError,
} from "./errors.ts";

/** The cluster node of this process, if it is a node's server, worker or actor. */
export const thisNode: { name: string | undefined } = { name: undefined };

const KINDS = {
  task: TaskError,
  died: WorkerDiedError,
  actor: ActorDiedError,
  cancelled: TaskCancelledError,
  unknown: TaskUnknownError,
} as const;

/** Errors with which a host rejects a request. The client rethrows them with the first class that matches. */
const REFUSALS = {
  nameTaken: ActorNameTakenError,
  invalid: InvalidArgumentError,
  directory: DirectoryUnavailableError,
  node: NodeUnavailableError,
  version: VersionError,
} as const;

type Refusal = keyof typeof REFUSALS;

/** The errors that the application caused, by cancelling a call or stopping an actor. */
export const requestedErrors = new WeakSet<object>();

const finalErrors = new WeakSet<object>();

/** Whether a call has failed because no actor is left to run it, and not because one died while it ran. */
export function isActorGone(error: unknown): boolean {
  return finalErrors.has(error as object);
}

/** Names a process of this node in a message. */
export function processText(pid: number): string {
  return `process ${pid}${thisNode.name === undefined ? "" : ` on node ${thisNode.name}`}`;
}

/** The error with which a host refuses an actor name. */
export function nameTakenError(name: string, store: string): ActorNameTakenError {
  const what = `the name ${JSON.stringify(name)} belongs to another actor`;
  return new ActorNameTakenError(what, { store }, "use getOrCreate or lookup, or another name");
}

/** The serialized form of a task failure. */
export interface FailureData extends TaskPlace {
  /** "lost" means that the task succeeded, but its result no longer exists. */
  readonly kind: keyof typeof KINDS | "lost" | Refusal;
  readonly message: string;
  readonly cause?: unknown;
  /** See `requestedErrors`. */
  readonly isRequested?: boolean | undefined;
  /** See `isActorGone`. */
  readonly isFinal?: boolean | undefined;
}

/** @internal Throws the error of a stored failure. Encoded data refers to this function by name. */
export function failedTask(data: FailureData): never {
  const { kind, message: text, task: key, pid, node, cause, isRequested } = data;
  const task = withoutFingerprints(key);
  const message = text.replaceAll(key, () => task);
  if (kind === "lost") throw storedError(new ObjectLostError(message, {}, "Submit the task again."));
  // The message already includes its advice.
  if (Object.hasOwn(REFUSALS, kind)) throw storedError(new REFUSALS[kind as Refusal](message, {}, ""));
  const Failure = Object.hasOwn(KINDS, kind) ? KINDS[kind as keyof typeof KINDS] : TaskError;
  const error = new Failure(message, { task, pid, node }, cause);
  if (isRequested) requestedErrors.add(error);
  if (data.isFinal) finalErrors.add(error);
  throw error;
}

/** A value stored in place of a result. Decoding it throws the corresponding error. */
export class Failure {
  readonly data: FailureData;
  /** What the task itself threw, without its name and process. It is not stored. */
  readonly thrown: string | undefined;

  constructor(data: FailureData, thrown?: string) {
    this.data = withNode(data);
    this.thrown = thrown;
  }

  /** A copy with no cause and a truncated message, for when the store is too full for the original. */
  get short(): Failure {
    const { cause: _, message, ...data } = this.data;
    return new Failure({ ...data, message: message.slice(0, MAX_SHORT_MESSAGE_LENGTH) });
  }

  /** A copy with the refs removed from its cause. */
  get withoutRefs(): Failure {
    return new Failure({ ...this.data, cause: encodableError(this.data.cause) });
  }

  [REDUCE](): unknown[] {
    return [failedTask, [this.data]];
  }
}

/** Adds this node's name to the failure of a local process. Data that already has a `node` key is left unchanged. */
function withNode(data: FailureData): FailureData {
  const { name: node } = thisNode;
  if (node === undefined || data.pid === 0 || "node" in data || !Object.hasOwn(KINDS, data.kind)) return data;
  return { ...data, message: data.message.replace(/$/m, () => ` (node ${node})`), node };
}

const MAX_SHORT_MESSAGE_LENGTH = 1000;

/** A failure as text, for display. `stack` is that of the thrown error, followed by its causes. */
export interface ErrorText {
  readonly message: string;
  readonly stack: string | null;
  /** See `Failure`. */
  readonly thrown?: string | undefined;
  /** See `requestedErrors`. */
  readonly isRequested?: true | undefined;
}

const MAX_ERROR_TEXT_LENGTH = 2048;
/** A server retains 1,200 of these. */
const MAX_ERROR_CHAIN_LENGTH = 32_768;

export function errorTextOf({ data: { message, task, cause, isRequested }, thrown }: Failure): ErrorText {
  // The chain repeats the message.
  const maxLength = Error.isError(cause) ? MAX_ERROR_TEXT_LENGTH : MAX_ERROR_CHAIN_LENGTH;
  return {
    message: truncateMiddle(message.replaceAll(task, withoutFingerprints), maxLength),
    stack: Error.isError(cause) ? errorChainText(cause, MAX_ERROR_CHAIN_LENGTH) : null,
    thrown: thrown && truncateMiddle(thrown, MAX_ERROR_TEXT_LENGTH),
    isRequested: isRequested || undefined,
  };
}

function describeThrown(thrown: unknown): string {
  return typeof thrown === "object" ? inspect(thrown, { depth: 2 }) : String(thrown);
}

/** Converts a thrown value to a failure. An error from another task, such as a failed argument, is not wrapped. */
export function failureOf(error: unknown, given: TaskPlace): Failure {
  const place = given.pid === 0 ? given : { node: thisNode.name, ...given };
  const how = `task "${place.task}" ${place.pid === 0 ? "did not run" : `failed in ${processText(place.pid)}`}`;
  try {
    for (const [kind, Kind] of Object.entries(KINDS) as [keyof typeof KINDS, (typeof KINDS)[keyof typeof KINDS]][]) {
      if (!(error instanceof Kind)) continue;
      const { message, task, pid, node, cause } = error;
      const data = { kind, message, task, pid, node, isRequested: requestedErrors.has(error) };
      return new Failure({ ...data, ...(cause !== undefined && { cause: encodable(cause) }) });
    }
    const what = error instanceof Error ? `${error.name}: ${error.message}` : describeThrown(error);
    return new Failure({ kind: "task", message: `${how}: ${what}`, ...place, cause: encodable(error) }, what);
  } catch {
    // The thrown value's own getters or methods threw.
    return new Failure({ kind: "task", message: `${how}: it threw a value that cannot be read`, ...place });
  }
}

/** The failure to reply with when the host cannot serve a request. */
export function requestFailure(error: unknown, place: TaskPlace): Failure {
  const kind = (Object.keys(REFUSALS) as Refusal[]).find(kind => error instanceof REFUSALS[kind]);
  if (kind === undefined) return failureOf(error, place);
  return new Failure({ kind, message: (error as Error).message, ...place });
}

/** Returns the error message for a cancelled task. Pass `timeoutMs` if the task was cancelled for exceeding it. */
export function cancelledMessage(task: string, timeoutMs: number | undefined): string {
  return `task "${task}" was cancelled${timeoutMs === undefined ? "" : `: it took longer than ${timeoutMs} ms`}`;
}

/** The failure of a cancelled call. `pid` is the process it started in, if any; `timeoutMs` the limit it exceeded. */
export function cancelledCall(task: string, pid = 0, timeoutMs?: number): Failure {
  const isRequested = timeoutMs === undefined;
  return new Failure({ kind: "cancelled", message: cancelledMessage(task, timeoutMs), task, pid, isRequested });
}

/** Makes a thrown value encodable. Refs in its properties are kept, because a failure is stored like any result. */
function encodable(thrown: unknown): unknown {
  return encodableError(thrown, { acceptReferences: true });
}

/**
 * Stores `failure` in every result that is still pending. Never throws, because callers could not handle an error:
 * results that are no longer needed are skipped, and the write is retried later if the store is full.
 */
export function rejectResults(store: GatedStore, results: readonly ObjectRef[], failure: Failure): void {
  // Reject the first result last, because it signals that the task is done.
  for (const result of results.toReversed()) gateOf(store).run(store => reject(store, result, failure));
}

function reject(store: Store, result: ObjectRef, failure: Failure): void {
  let stored = failure;
  let outcome = attempt(store, result, stored);
  if (outcome === "refused") {
    // The error may contain a ref to a freed object, or to an object of another store.
    stored = failure.withoutRefs;
    outcome = attempt(store, result, stored);
  }
  // Copy the error, because the next task may reuse one of its buffers.
  if (outcome === "full") void retryLater(store, result, stored, valuesOf(store).codec.encoder.encodeCopy(stored));
}

function attempt(
  store: Store,
  result: ObjectRef,
  failure: Failure | EncodedCopy,
  overflows = false,
): "done" | "full" | "refused" {
  try {
    if (!store.closed) pendingOf(store).fulfil(result, failure, overflows);
    return "done";
  } catch (error) {
    // The gate repeats the attempt.
    if (error instanceof LockTimeoutError) throw error;
    return error instanceof StoreFullError ? "full" : "refused";
  }
}

async function retryLater(store: Store, result: ObjectRef, failure: Failure, copy: EncodedCopy): Promise<void> {
  using _ = copy;
  const overflowAt = now() + OVERFLOW_DELAY_MS.stalled;
  const retry = (value: Failure | EncodedCopy) =>
    gateOf(store).retry(store => attempt(store, result, value, now() >= overflowAt));
  let outcome = "full";
  for (const end = now() + FAILURE_SPACE_TIMEOUT_MS; outcome === "full" && now() < end;) {
    await sleep(FAILURE_RETRY_MS);
    outcome = await retry(copy);
  }
  if (outcome === "done" || (await retry(failure.short)) !== "full") return;
  const text = () =>
    `A full store has no space for an error, so its caller gets an ObjectLostError: ${failure.short.data.message}`;
  warnOnce("PLASMID_ERROR_LOST", "", text);
  pendingOf(store).fail(result, Code.LOST);
}

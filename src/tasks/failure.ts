import { REDUCE } from "../codec/core/serializers.ts";
import { storedError } from "../codec/core/stored-error.ts";
import { encode } from "../codec/index.ts";
import {
  DirectoryUnavailableError,
  InvalidArgumentError,
  NodeUnavailableError,
  ObjectLostError,
  VersionError,
} from "../errors.ts";
import {
  ActorDiedError,
  TaskCancelledError,
  TaskError,
  type TaskPlace,
  TaskUnknownError,
  WorkerDiedError,
} from "./errors.ts";

const KINDS = {
  task: TaskError,
  died: WorkerDiedError,
  actor: ActorDiedError,
  cancelled: TaskCancelledError,
  unknown: TaskUnknownError,
} as const;

/** The errors with which a host refuses a request. Its client gets them with their classes. */
const REFUSALS = {
  invalid: InvalidArgumentError,
  directory: DirectoryUnavailableError,
  node: NodeUnavailableError,
  version: VersionError,
} as const;

type Refusal = keyof typeof REFUSALS;

/** The result of a task that failed, as data. */
export interface FailureData extends TaskPlace {
  /** "lost": the task has had a result, which is gone. */
  readonly kind: keyof typeof KINDS | "lost" | Refusal;
  readonly message: string;
  readonly cause?: unknown;
}

/** @internal Messages name this function, so that reading a failure throws it. */
export function failedTask({ kind, message, task, pid, cause }: FailureData): never {
  if (kind === "lost") throw storedError(new ObjectLostError(message, {}, "Submit the task again."));
  // The message has its advice already.
  if (Object.hasOwn(REFUSALS, kind)) throw storedError(new REFUSALS[kind as Refusal](message, {}, ""));
  const Failure = Object.hasOwn(KINDS, kind) ? KINDS[kind as keyof typeof KINDS] : TaskError;
  throw new Failure(message, { task, pid }, cause);
}

/** A value that cannot be read: a reader gets an error. */
export class Failure {
  readonly data: FailureData;

  constructor(data: FailureData) {
    this.data = data;
  }

  /** Returns this failure without its cause, which may not fit into a full store. */
  get short(): Failure {
    const { cause: _, message, ...data } = this.data;
    return new Failure({ ...data, message: message.slice(0, MOST_TEXT) });
  }

  [REDUCE](): unknown[] {
    return [failedTask, [this.data]];
  }
}

/** Characters of a short message. */
const MOST_TEXT = 1000;

function textOf(thrown: unknown): string {
  return typeof thrown === "object" ? Bun.inspect(thrown, { depth: 2 }) : String(thrown);
}

/** The failure of a task that threw. The failure of another task, for example of a parameter, stays as it is. */
export function failureOf(error: unknown, place: TaskPlace): Failure {
  const how = `task "${place.task}" ${place.pid === 0 ? "did not run" : `failed in process ${place.pid}`}`;
  try {
    for (const [kind, Kind] of Object.entries(KINDS) as [keyof typeof KINDS, (typeof KINDS)[keyof typeof KINDS]][]) {
      if (!(error instanceof Kind)) continue;
      const { message, task, pid, cause } = error;
      return new Failure({ kind, message, task, pid, ...(cause !== undefined && { cause: encodable(cause) }) });
    }
    const what = error instanceof Error ? `${error.name}: ${error.message}` : textOf(error);
    return new Failure({ kind: "task", message: `${how}: ${what}`, ...place, cause: encodable(error) });
  } catch {
    // A thrown value may have getters and methods that throw, too.
    return new Failure({ kind: "task", message: `${how}: it threw a value that cannot be read`, ...place });
  }
}

/** The answer to a request that a host could not serve. */
export function failureOfRequest(error: unknown, place: TaskPlace): Failure {
  const kind = (Object.keys(REFUSALS) as Refusal[]).find(kind => error instanceof REFUSALS[kind]);
  if (kind === undefined) return failureOf(error, place);
  return new Failure({ kind, message: (error as Error).message, ...place });
}

/** `timeoutMs`: the limit that the task exceeded, if that is why. */
export function cancelledMessage(task: string, timeoutMs: number | undefined): string {
  return `task "${task}" was cancelled${timeoutMs === undefined ? "" : `: it took longer than ${timeoutMs} ms`}`;
}

/** The result of a cancelled call. `pid`: the process in which it had begun. */
export function cancelledCall(task: string, pid = 0): Failure {
  return new Failure({ kind: "cancelled", message: cancelledMessage(task, undefined), task, pid });
}

/** Causes of causes that an error keeps. */
const MOST_CAUSES = 10;

/**
 * An error may refer to anything, and its class may be unknown elsewhere. Such an error becomes a plain one with the same name, message, stack
 * and cause, and with those of its own fields that can be encoded.
 */
function encodable(error: unknown, depth = 0): unknown {
  if (isEncodable(error)) return error;
  if (!(error instanceof Error)) return String(error);
  const plain = new Error(error.message);
  Object.defineProperty(plain, "name", { value: error.name, configurable: true });
  if (error.stack !== undefined) plain.stack = error.stack;
  if (error.cause !== undefined && depth < MOST_CAUSES) plain.cause = encodable(error.cause, depth + 1);
  for (const key of Object.keys(error)) {
    if (Object.hasOwn(plain, key)) continue;
    try {
      const value = error[key as keyof Error];
      if (isEncodable(value)) Object.assign(plain, { [key]: value });
    } catch {} // The getter of a field can throw.
  }
  return plain;
}

function isEncodable(value: unknown): boolean {
  try {
    encode(value);
    return true;
  } catch {
    return false;
  }
}

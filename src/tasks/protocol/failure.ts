import {
  DirectoryUnavailableError,
  InvalidArgumentError,
  NodeUnavailableError,
  ObjectLostError,
  VersionError,
} from "../../base/errors.ts";
import { REDUCE } from "../../codec/classes/serializers.ts";
import { encodableError } from "../../codec/encodable-error.ts";
import { storedError } from "../../codec/wire/errors.ts";
import { withoutFingerprints } from "./definitions.ts";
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
export function failedTask({ kind, message: text, task: key, pid, cause }: FailureData): never {
  const task = withoutFingerprints(key);
  const message = text.replaceAll(key, () => task);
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

  /** Returns this failure without the refs in its cause. */
  get withoutRefs(): Failure {
    return new Failure({ ...this.data, cause: encodableError(this.data.cause) });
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

/** Refs in an error's properties stay usable, because a failure is stored like any other result. */
function encodable(thrown: unknown): unknown {
  return encodableError(thrown, { acceptReferences: true });
}

/** Messages about tasks between the servers of a cluster. Refs are sent as strings, which include the object's node. */

import * as is from "../../rpc/schema.ts";
import { isActorDetails, isJobOptions } from "../../tasks/protocol/messages.ts";
import { validator } from "../objects/protocol-error.ts";

/** The URL path of each kind of message. */
export const TaskPath = {
  /** Asks for the receiver's number of idle workers or, if the message is `ASK_LOAD`, for all of its worker counts. */
  IDLE: "/v1/cluster/tasks/idle",
  /** Asks for the sizes of objects on the receiver. */
  BYTES: "/v1/cluster/tasks/bytes",
  /** Submits calls to the receiver. */
  RUN: "/v1/cluster/tasks/run",
  /** Reports the result slots and console output of calls that the sender ran for the receiver. */
  DONE: "/v1/cluster/tasks/done",
  /** Polls the states of calls, in case a message was lost or the receiver has restarted. */
  STATES: "/v1/cluster/tasks/states",
  /** Cancels calls. A call is listed once for each time it was cancelled, which makes the message safe to resend. */
  CANCEL: "/v1/cluster/tasks/cancel",
  /** Lists clients that have disconnected from the sender. */
  ENDED: "/v1/cluster/tasks/ended",
  /** Resumes or stops a generator task that is paused on the receiver. */
  GATE: "/v1/cluster/tasks/gate",
  /** Looks up a named actor on the receiver. The reply lists its number or, after `ASK_DETAILS`, its description. */
  FIND_ACTOR: "/v1/cluster/tasks/find-actor",
  CALL_ACTOR: "/v1/cluster/tasks/call-actor",
  END_ACTOR: "/v1/cluster/tasks/end-actor",
  /** Asks whether the receiver still uses any of these objects. References from evictable objects don't count. */
  KEEP: "/v1/cluster/tasks/keep",
} as const;

export const ASK_LOAD = "load";

/** Follows the name in a `FIND_ACTOR` request. An older server takes it for a second name, which no actor has. */
export const ASK_DETAILS = "\0details";

const isStrings = is.array(is.string);
const isNumbers = is.array(is.count);

/** Worker counts of a node. */
export type Load = is.Shape<typeof isLoad>;
const isLoad = is.object({
  /** Total number of workers, or 0 while the node accepts no tasks from other nodes. */
  workers: is.count,
  /** Workers that could start a task now. */
  free: is.count,
  /** Workers that have been free for a while. */
  idle: is.count,
});

/** A message with one part per call. Call numbers restart with the calling server, so `epoch` identifies its run. */
export interface CallsOf<Part> {
  readonly epoch: string;
  readonly parts: readonly Part[];
}
const isCallsOf = <Part>(part: is.Schema<Part>) => is.object({ epoch: is.string, parts: is.array(part) });

/** A task call that is forwarded to another node. */
export type SentCall = is.Shape<typeof isSentCall>;
const isSentCall = is.object({
  /** The sender's number for the call. */
  number: is.count,
  module: is.string,
  /** Hash of the source of the module and its imports. */
  version: is.string,
  task: is.string,
  code: is.boolean,
  each: is.boolean,
  stream: is.boolean,
  args: is.string,
  results: is.array(is.string, 1),
  needs: isStrings,
  /** See `TaskCall.sizes`. Older servers send none. */
  sizes: is.optional(isNumbers),
  options: isJobOptions,
  /** The sender's id for the client that submitted the call. Default: 0, the id for calls that actors submit. */
  program: is.optional(is.count),
  /** Ref to a bundle of the module and its imports. Sent only after the receiver has replied that it lacks them. */
  bundleRef: is.optional(is.string),
});

/** A call of an actor that lives on the receiver. */
export type SentActorCall = is.Shape<typeof isActorCall>;
const isActorCall = is.object({
  number: is.count,
  actor: is.count,
  method: is.string,
  args: is.string,
  result: is.string,
});

/**
 * The reply to each forwarded call.
 * - `unknown`: the node lacks this version of the module, and would accept a bundle.
 * - `refused`: the node will never run the module.
 * - `lacking`: the node has too few workers or resources.
 * - `absent`: the node accepts no tasks for now, because it has lost the cluster directory or is stopping.
 */
export type Reply = is.Infer<typeof isReply>;
const isReply = is.oneOf("taken", "unknown", "refused", "lacking", "absent");

/** A finished call. `slots` locates its results in the object table of the node that ran it. */
export type DoneCall = is.Shape<typeof isDoneCall>;
const isDoneCall = is.object({ number: is.count, slots: isNumbers, hasFailed: is.optional(is.boolean) });

/** Console output for a client of the receiver. */
export type SentLines = is.Shape<typeof isLines>;
const isLines = is.object({ program: is.count, printed: is.string, isError: is.boolean });

/** Finished calls and console output, sent back to the node that forwarded the calls. */
export interface DoneCalls extends CallsOf<DoneCall> {
  readonly lines?: readonly SentLines[];
}

/** The state of a call on the node that it was forwarded to. */
export type CallState = "running" | "unknown" | DoneCall;
const isCallState = is.union<CallState>(is.oneOf("running", "unknown"), isDoneCall);

const REQUEST_SCHEMAS = {
  [TaskPath.IDLE]: is.anything,
  [TaskPath.BYTES]: isStrings,
  [TaskPath.RUN]: isCallsOf(isSentCall),
  [TaskPath.DONE]: is.object<DoneCalls>({
    epoch: is.string,
    parts: is.array(isDoneCall),
    lines: is.optional(is.array(isLines)),
  }),
  [TaskPath.STATES]: isCallsOf(is.count),
  [TaskPath.CANCEL]: isCallsOf(is.count),
  [TaskPath.ENDED]: isCallsOf(is.count),
  [TaskPath.GATE]: is.object({ gate: is.string, goesOn: is.boolean }),
  [TaskPath.FIND_ACTOR]: isStrings,
  [TaskPath.CALL_ACTOR]: isCallsOf(isActorCall),
  [TaskPath.END_ACTOR]: isNumbers,
  [TaskPath.KEEP]: isStrings,
};

export type TaskPath = (typeof TaskPath)[keyof typeof TaskPath];

/** The type of the request for each path. */
export type TaskRequests = { [Path in TaskPath]: is.Infer<(typeof REQUEST_SCHEMAS)[Path]> };

/** Validates a request against the schema for its path. @throws ClusterProtocolError */
export function checkRequest<Path extends TaskPath>(path: Path, message: unknown): TaskRequests[Path] {
  return validator<unknown>(`a request for ${path}`, REQUEST_SCHEMAS[path])(message) as TaskRequests[Path];
}

export const checkNumbers = validator("a list of numbers", isNumbers);
export const checkStrings = validator("a list of strings", isStrings);
export const checkReplies = validator("replies to calls", is.array(isReply));
export const checkStates = validator("states of calls", is.array(isCallState));
const checkCounts = validator("worker counts", isLoad);

const isFoundActor = is.object({ number: is.count, hasWith: is.optional(is.boolean), details: isActorDetails });
/** An older server replies with the actor's number only. */
export const checkFoundActors = validator(
  "a list of actors",
  is.array(is.union<number | is.Shape<typeof isFoundActor>>(is.count, isFoundActor)),
);

/** Validates a peer's load. An older server sends only its number of idle workers. @throws ClusterProtocolError */
export function checkLoad(message: unknown): Load {
  return is.count(message) ? { workers: Math.max(1, message), free: message, idle: message } : checkCounts(message);
}

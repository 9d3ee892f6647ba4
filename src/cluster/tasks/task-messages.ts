/** Messages about tasks between the servers of a cluster. A ref that is sent as a string includes the object's node. */

import * as is from "../../rpc/schema.ts";
import {
  type ActorPlan,
  type ActorStatus,
  isActorDetails,
  isActorMembers,
  isActorPlan,
  isActorStatus,
  isJobOptions,
  isRefWords,
  isWaitingCall,
  MAX_RESULTS,
} from "../../tasks/protocol/messages.ts";
import { validator } from "../objects/protocol-error.ts";
import type { Batch, Message } from "./state-machine/events.ts";

/** The URL path of each kind of message. */
export const TaskPath = {
  /** A `Batch` of bids, grants and reports. */
  BATCH: "/v1/cluster/tasks/batch",
  /** Asks for a bundle of a module. */
  BUNDLE: "/v1/cluster/tasks/bundle",
  /** With `true`, asks the receiver to call back. The reply is true, the reason for the failure, or null for "later". */
  PROBE: "/v1/cluster/tasks/probe",
  /** Asks for the sizes of objects on the receiver. */
  BYTES: "/v1/cluster/tasks/bytes",
  /** Resumes or stops a generator task that is paused on the receiver. */
  RESUME: "/v1/cluster/tasks/gate",
  /** Looks up a named actor on the receiver. The reply is null if it has none. */
  FIND_ACTOR: "/v1/cluster/tasks/find-actor",
  CALL_ACTOR: "/v1/cluster/tasks/call-actor",
  /** Reports the result slots of actor calls. */
  DONE: "/v1/cluster/tasks/done",
  /** Polls the states of actor calls, in case of a lost message or a restart. Nobody can read those in `unread`. */
  STATES: "/v1/cluster/tasks/states",
  /** Cancels actor calls. Each is listed once for each time it was cancelled, which makes the message safe to resend. */
  CANCEL: "/v1/cluster/tasks/cancel",
  /** Counts the unfinished calls that the tasks and actors of a client of the sender have made on the receiver. */
  COUNT_CALLS: "/v1/cluster/tasks/count-calls",
  END_ACTOR: "/v1/cluster/tasks/end-actor",
  /** Asks whether the receiver still uses any of these objects. References from evictable objects don't count. */
  KEEP: "/v1/cluster/tasks/keep",
  /** Asks for the actors that last ran on the sender, and do not run now. */
  DISPLACED: "/v1/cluster/tasks/displaced",
  /** Asks for the receiver's actor calls that may be part of a deadlock. */
  WAITING: "/v1/cluster/tasks/waiting",
} as const;

const isStrings = is.array(is.string);
const isNumbers = is.array(is.count);
const isBytes = is.instanceOf<Uint8Array>(Uint8Array);

/** The call in a `Grant`. See `TaskCall` for the fields. */
export type SentCall = is.Shape<typeof isSentCall>;
const isSentCall = is.object({
  module: is.string,
  version: is.string,
  isExact: is.optional(is.boolean),
  task: is.string,
  code: is.boolean,
  each: is.boolean,
  stream: is.boolean,
  /** The encoded argument list if it is small and has no refs, and otherwise a ref to it. */
  args: is.union<Uint8Array | string>(isBytes, is.string),
  /** With the slots that they have on the owner. */
  results: is.array(isRefWords, 1, MAX_RESULTS),
  needs: is.optional(isStrings),
  sizes: is.optional(isNumbers),
  options: isJobOptions,
  actor: is.optional<ActorPlan>(isActorPlan),
});

/** A `MethodCall` for an actor that the sender has placed on the receiver. */
export type SentMethodCall = is.Shape<typeof isSentMethodCall>;
const isSentMethodCall = is.object({
  number: is.count,
  method: is.string,
  caller: is.string,
  args: is.string,
  /** The encoded argument list, if it is small and has no refs. */
  list: is.optional(isBytes),
  result: isRefWords,
  first: is.optional(isRefWords),
  /** Set for a group's call. See `Loan`. */
  loan: is.optional(is.object({ isRetryable: is.boolean })),
  needs: isStrings,
});

/** An `ActorCommand`. It has one of these fields. */
export type SentCommand = is.Shape<typeof isSentCommand>;
const isSentCommand = is.object({
  call: is.optional(isSentMethodCall),
  cancel: is.optional(is.count),
  abandon: is.optional(is.boolean),
});

/**
 * Either a `status`, or the number of a call that has ended: with its `results`, or with an `error` if it never ran.
 * Before that, a generator is reported as `yielded`, with its first cell. A group's call may be `returned` instead.
 * A call that has `expired` may go on running.
 */
export type ActorReport = is.Shape<typeof isActorReport>;
const isActorReport = is.object({
  status: is.optional<ActorStatus>(isActorStatus),
  yielded: is.optional(is.count),
  called: is.optional(is.count),
  hasFailed: is.optional(is.boolean),
  returned: is.optional(is.object({ number: is.count, mayHaveStarted: is.boolean })),
  expired: is.optional(is.object({ number: is.count, timeoutMs: is.number })),
  error: is.optional(is.string),
});

/** For each result of a task, its encoded value if that is small, and otherwise its slot on the node that ran it. */
export type SentResults = readonly (Uint8Array | number)[];
const isSentResults = is.array(is.union<Uint8Array | number>(isBytes, is.count));

const MESSAGE_SCHEMAS: Readonly<Record<Message["type"], is.Schema<unknown>>> = {
  ping: is.anything,
  pong: is.anything,
  claim: is.object({ lane: is.string, offer: is.count, room: is.count, isCrowdedOut: is.optional(is.boolean) }),
  streaming: is.object({ number: is.count }),
  done: is.object({
    number: is.count,
    hasFailed: is.boolean,
    results: isSentResults,
  }),
  report: is.object({ number: is.count, body: isActorReport, results: is.optional(isSentResults) }),
  command: is.object({ number: is.count, body: isSentCommand }),
  return: is.object({
    numbers: isNumbers,
    reason: is.oneOf("unstarted", "refused", "interrupted", "unfetched", "lost", "failed"),
    detail: is.string,
  }),
  print: is.object({ client: is.count, lines: is.object({ printed: is.string, isError: is.boolean }) }),
  grant: is.object({
    grants: is.array(
      is.object({
        number: is.count,
        client: is.count,
        priority: is.number,
        call: isSentCall,
        usedRetries: is.optional(is.count),
        holdMs: is.optional(is.count),
      }),
    ),
  }),
  cancel: is.object({ number: is.count, by: is.optional(is.string) }),
  forget: is.object({ number: is.count, isKept: is.boolean }),
  disconnect: is.object({ client: is.count }),
};

function isMessage(value: unknown): value is Message {
  const type = (value as Message | null)?.type;
  return typeof type === "string" && Object.hasOwn(MESSAGE_SCHEMAS, type) && MESSAGE_SCHEMAS[type](value);
}

/** A message with one item per actor call. Call numbers restart with the calling server, so `epoch` identifies it. */
export interface CallsOf<Item> {
  readonly epoch: string;
  readonly parts: readonly Item[];
}
const isCallsOf = <Item>(item: is.Schema<Item>) => is.object({ epoch: is.string, parts: is.array(item) });

/** A call of an actor that lives on the receiver. */
export type SentActorCall = is.Shape<typeof isActorCall>;
const isActorCall = is.object({
  number: is.count,
  actor: is.count,
  method: is.string,
  args: is.string,
  result: is.string,
  first: is.optional(is.string),
  /** See `MethodCall`. */
  caller: is.string,
  needs: is.optional(isStrings),
});

/** A finished actor call. `slots` locates its result in the object table of the actor's node. */
export type DoneCall = is.Shape<typeof isDoneCall>;
const isDoneCall = is.object({ number: is.count, slots: isNumbers, hasFailed: is.boolean });

/** The state of a call on the actor's node. */
export type CallState = "running" | "unknown" | DoneCall;
const isCallState = is.union<CallState>(is.oneOf("running", "unknown"), isDoneCall);

const REQUEST_SCHEMAS = {
  [TaskPath.BATCH]: is.object<Batch>({
    from: is.string,
    to: is.optional(is.string),
    sequence: is.count,
    messages: is.array(isMessage),
  }),
  [TaskPath.BUNDLE]: is.object({ module: is.string, version: is.string }),
  [TaskPath.PROBE]: is.boolean,
  [TaskPath.BYTES]: isStrings,
  [TaskPath.RESUME]: is.object({ gate: is.string, goesOn: is.boolean }),
  [TaskPath.FIND_ACTOR]: is.string,
  [TaskPath.CALL_ACTOR]: isCallsOf(isActorCall),
  [TaskPath.DONE]: isCallsOf(isDoneCall),
  [TaskPath.STATES]: is.object({ epoch: is.string, parts: isNumbers, unread: is.optional(isNumbers) }),
  [TaskPath.CANCEL]: isCallsOf(is.count),
  [TaskPath.COUNT_CALLS]: is.object({ client: is.count, max: is.count }),
  [TaskPath.END_ACTOR]: is.object({ number: is.count, waitMs: is.optional(is.count) }),
  [TaskPath.KEEP]: isStrings,
  [TaskPath.DISPLACED]: is.anything,
  [TaskPath.WAITING]: is.anything,
};

export type TaskPath = (typeof TaskPath)[keyof typeof TaskPath];

/** The type of the request for each path. */
export type TaskRequests = { [Path in TaskPath]: is.Infer<(typeof REQUEST_SCHEMAS)[Path]> };

/** Validates a request against the schema for its path. @throws ClusterProtocolError */
export function checkRequest<Path extends TaskPath>(path: Path, message: unknown): TaskRequests[Path] {
  return validator<unknown>(`a request for ${path}`, REQUEST_SCHEMAS[path])(message) as TaskRequests[Path];
}

/** `session`: the receiver's ID in the `Dialog`. `isStored`: it has stored all the values that came with the batch. */
export type BatchReply = ReturnType<typeof checkBatchReply>;
export const checkBatchReply = validator("a reply to a batch", is.object({ session: is.string, isStored: is.boolean }));

/** The text of a bundle, or why there is none. */
export type BundleReply = ReturnType<typeof checkBundleReply>;
export const checkBundleReply = validator("a bundle", is.object({ isBuilt: is.boolean, text: is.string }));

export const checkNumbers = validator("a list of numbers", isNumbers);
export const checkWaitingCalls = validator("a list of calls", is.array(isWaitingCall));
export const checkStates = validator("states of calls", is.array(isCallState));

const isDisplaced = is.object({ id: is.string, type: is.string, name: is.optional(is.string), isDetached: is.boolean });
export const checkDisplaced = validator("a list of actors", is.array(isDisplaced));

const isFoundActor = is.object({
  number: is.count,
  hasWith: is.optional(is.boolean),
  members: is.optional(isActorMembers),
  details: isActorDetails,
});
export const checkFoundActor = validator(
  "an actor",
  is.union<is.Shape<typeof isFoundActor> | null>(is.oneOf(null), isFoundActor),
);

/** The messages about tasks between the servers of a cluster. Refs are texts, because they name the node that has the object. */

import { isJobOptions } from "../../tasks/link/check-request.ts";
import type { JobOptions } from "../../tasks/protocol/job-options.ts";
import type { Printed } from "../../tasks/protocol/messages.ts";
import { ClusterProtocolError } from "../objects/protocol-error.ts";

/** The paths of the messages. */
export const TaskPath = {
  /** Asks how many workers have been idle for a while, or with `ASK_LOAD` for a `Load`. */
  IDLE: "/v1/cluster/tasks/idle",
  /** Asks how many bytes objects of the node have. */
  BYTES: "/v1/cluster/tasks/bytes",
  /** Gives calls to the node. */
  RUN: "/v1/cluster/tasks/run",
  /** Tells the places of results that the sender has made for the node, and the lines that its tasks have printed. */
  DONE: "/v1/cluster/tasks/done",
  /** Asks for the states of calls, in case a message got lost or the node has started again. */
  STATES: "/v1/cluster/tasks/states",
  /** Names a call once for each time that it was cancelled so far, so that the message can come again. */
  CANCEL: "/v1/cluster/tasks/cancel",
  /** Names programs of the sender that have ended. */
  ENDED: "/v1/cluster/tasks/ended",
  /** Opens the gate of a generator on the node. */
  GATE: "/v1/cluster/tasks/gate",
  /** Finds a named actor of the node. */
  FIND_ACTOR: "/v1/cluster/tasks/find-actor",
  CALL_ACTOR: "/v1/cluster/tasks/call-actor",
  END_ACTOR: "/v1/cluster/tasks/end-actor",
  /** Asks whether more than cached objects keeps one of these objects. */
  KEEP: "/v1/cluster/tasks/keep",
} as const;

export const ASK_LOAD = "load";

/** The workers of a node. */
export interface Load {
  /** 0 while it takes no tasks of other nodes. */
  readonly workers: number;
  /** Those that could begin a task now. */
  readonly free: number;
  /** Those that have been free for a while. */
  readonly idle: number;
}

/** Parts of one kind about the calls of a host. The host has another `epoch` after each start, so that its numbers stay unique. */
export interface CallsOf<Part> {
  readonly epoch: string;
  readonly parts: readonly Part[];
}

/** A call for another node. */
export interface SentCall {
  /** The sender's number for it. */
  readonly number: number;
  readonly module: string;
  /** A hash of the module's text, and of those that it imports. */
  readonly version: string;
  readonly task: string;
  readonly code: boolean;
  readonly each: boolean;
  readonly stream: boolean;
  readonly args: string;
  readonly results: readonly string[];
  readonly needs: readonly string[];
  readonly options: JobOptions;
  /** The sender's number for the program that has submitted it. Default: 0, which is that of all actors. */
  readonly program?: number;
  /** The ref of the module's text with all that it imports. Sent after the answer "unknown". */
  readonly bundleRef?: string;
}

/** A call of an actor on the node that gets it. */
export interface SentActorCall {
  readonly number: number;
  readonly actor: number;
  readonly method: string;
  readonly args: string;
  readonly result: string;
}

/**
 * The answer to each call. `unknown`: the node lacks this version of the module, and would take a bundle. `refused`: it never runs the module.
 * `lacking`: it has not enough workers or resources. `absent`: it takes no tasks for now, because it has lost the directory or stops.
 */
export type Reply = "taken" | "unknown" | "refused" | "lacking" | "absent";

/** A call that has ended. */
export interface DoneCall {
  readonly number: number;
  /** The slots of the results on the node that ran the call. */
  readonly slots: readonly number[];
  readonly hasFailed?: boolean;
}

/** Lines for a program of the node that gets them. */
export interface SentLines extends Printed {
  readonly program: number;
}

/** The news about the calls of another node. */
export interface DoneCalls extends CallsOf<DoneCall> {
  readonly lines: readonly SentLines[];
}

/** The state of a call on the node that got it. */
export type CallState = "running" | "unknown" | DoneCall;

const fail = (what: string): never => {
  throw new ClusterProtocolError(what);
};

const isText = (value: unknown): value is string => typeof value === "string";
const isTexts = (value: unknown): value is string[] => Array.isArray(value) && value.every(isText);
const isNumber = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) >= 0;
const isNumbers = (value: unknown): value is number[] => Array.isArray(value) && value.every(isNumber);

function isSentCall(value: unknown): value is SentCall {
  const {
    number,
    module,
    version,
    task,
    code,
    each,
    stream,
    args,
    results,
    needs,
    options,
    program = 0,
    bundleRef,
  } = value as SentCall;
  return (
    isNumber(number) &&
    [module, version, task, args].every(isText) &&
    typeof code === "boolean" &&
    typeof each === "boolean" &&
    typeof stream === "boolean" &&
    isTexts(results) &&
    results.length > 0 &&
    isTexts(needs) &&
    isJobOptions(options) &&
    isNumber(program) &&
    (bundleRef === undefined || isText(bundleRef))
  );
}

function isActorCall(value: unknown): value is SentActorCall {
  const { number, actor, method, args, result } = value as SentActorCall;
  return isNumber(number) && isNumber(actor) && [method, args, result].every(isText);
}

function isDoneCall(value: unknown): value is DoneCall {
  const { number, slots } = value as DoneCall;
  return isNumber(number) && isNumbers(slots);
}

function isSentLines(value: unknown): value is SentLines {
  const { program, printed, isError } = value as SentLines;
  return isNumber(program) && isText(printed) && typeof isError === "boolean";
}

/** A list in which every part passes the test. @throws ClusterProtocolError */
function listOf<T>(message: unknown, isPart: (part: unknown) => part is T): T[] {
  const parts = Array.isArray(message) ? message : fail("a message about tasks is no list");
  return parts.every(part => part !== null && part !== undefined && isPart(part))
    ? parts
    : fail("a message about tasks has a part that does not belong there");
}

function callsOf<T>(message: unknown, isPart: (part: unknown) => part is T): CallsOf<T> {
  const { epoch, parts } = (message ?? {}) as CallsOf<T>;
  return { epoch: isText(epoch) ? epoch : fail("a message about tasks names no host"), parts: listOf(parts, isPart) };
}

/** @throws ClusterProtocolError */
export const checkCalls = (message: unknown): CallsOf<SentCall> => callsOf(message, isSentCall);

/** @throws ClusterProtocolError */
export const checkActorCalls = (message: unknown): CallsOf<SentActorCall> => callsOf(message, isActorCall);

/** @throws ClusterProtocolError */
export const checkCallNumbers = (message: unknown): CallsOf<number> => callsOf(message, isNumber);

/** @throws ClusterProtocolError */
export function checkDone(message: unknown): DoneCalls {
  return { ...callsOf(message, isDoneCall), lines: listOf((message as DoneCalls).lines ?? [], isSentLines) };
}

/** @throws ClusterProtocolError */
export const checkNumbers = (message: unknown): number[] => listOf(message, isNumber);

/** @throws ClusterProtocolError */
export const checkTexts = (message: unknown): string[] => listOf(message, isText);

/** @throws ClusterProtocolError */
export function checkGate(message: unknown): { gate: string; goesOn: boolean } {
  const { gate, goesOn } = (message ?? {}) as { gate: unknown; goesOn: unknown };
  return isText(gate) && typeof goesOn === "boolean" ? { gate, goesOn } : fail("a message names no gate");
}

/** @throws ClusterProtocolError */
export const checkReplies = (message: unknown): Reply[] =>
  listOf(message, (part): part is Reply =>
    ["taken", "unknown", "refused", "lacking", "absent"].includes(part as string),
  );

/** @throws ClusterProtocolError */
export const checkStates = (message: unknown): CallState[] =>
  listOf(message, (part): part is CallState => part === "running" || part === "unknown" || isDoneCall(part));

/** A server of an earlier version only tells its idle workers. @throws ClusterProtocolError */
export function checkLoad(message: unknown): Load {
  if (isNumber(message)) return { workers: Math.max(1, message), free: message, idle: message };
  const { workers, free, idle } = (message ?? {}) as Load;
  return isNumbers([workers, free, idle]) ? { workers, free, idle } : fail("a message has no numbers of workers");
}

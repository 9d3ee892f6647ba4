import { Failure } from "../protocol/failure.ts";

/** Why an instance of an actor is gone. Another node stores this as the result of the actor's job. */
export interface ActorExit {
  readonly why: string;
  /** What its constructor has thrown. */
  readonly cause?: unknown;
  readonly mayRestart: boolean;
  /** See `FailureData`. */
  readonly isRequested?: boolean;
}

export const DISPOSED: ActorExit = {
  why: "it was disposed, its creator exited, or its pool closed",
  mayRestart: false,
  isRequested: true,
};

/** Details of a stopped actor, for the errors of later calls. */
export interface EndedActor extends Omit<ActorExit, "mayRestart"> {
  readonly type: string;
  readonly pid: number;
  readonly node?: string | undefined;
}

/** The failure of a call whose actor has stopped or died. See `isActorGone` for `isFinal`. */
export function actorGone(task: string, ended: Omit<EndedActor, "type">, isFinal = true): Failure {
  const { why, pid, node, cause, isRequested } = ended;
  const message = `the actor of call "${task}" is gone: ${why}`;
  const data = { kind: "actor" as const, message, task, pid, node, isRequested, isFinal };
  return new Failure({ ...data, ...(cause !== undefined && { cause }) });
}

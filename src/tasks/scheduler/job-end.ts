import { cancelledMessage, type FailureData } from "../protocol/failure.ts";
import type { Job } from "./job.ts";

/** A failure that the scheduler stores in place of a job's result. */
export type End = Omit<FailureData, "task">;

export function cancelled(message: string): End {
  return { kind: "cancelled", message, pid: 0 };
}

export function cancelledJob({ call: { task, options }, isLate }: Job): End {
  return cancelled(cancelledMessage(task, isLate ? options.timeoutMs : undefined));
}

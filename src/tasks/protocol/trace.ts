export interface FinishedTask {
  readonly task: string;
  readonly pid: number;
  /** Microseconds since the host started. */
  readonly start: number;
  /** How long the task ran, in microseconds. */
  readonly duration: number;
  readonly hasFailed: boolean;
}

/** One task run, in the trace format of Chrome (`chrome://tracing`) and Perfetto. */
export interface TraceEvent {
  /** The name of the task. */
  readonly name: string;
  /** The event type: a complete event, which has a duration. */
  readonly ph: "X";
  /** The start time in microseconds since the Unix epoch. */
  readonly ts: number;
  /** The duration in microseconds. */
  readonly dur: number;
  /** The worker's process ID. */
  readonly pid: number;
  /** Same as `pid`. */
  readonly tid: number;
  /** Details that the viewer shows for the selected task. */
  readonly args: { readonly failed: boolean };
}

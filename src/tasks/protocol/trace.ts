/** A task that has run. */
export interface FinishedTask {
  readonly task: string;
  readonly pid: number;
  /** Microseconds since the host began. */
  readonly start: number;
  /** Microseconds. */
  readonly duration: number;
  readonly hasFailed: boolean;
}

/**
 * A task in a trace that Chrome (`chrome://tracing`) and Perfetto show.
 *
 * @example `const [first]: TraceEvent[] = pool.trace();`
 */
export interface TraceEvent {
  /** The task. */
  readonly name: string;
  /** The kind of event: a span of time. */
  readonly ph: "X";
  /** The beginning in microseconds since 1970. */
  readonly ts: number;
  /** The duration in microseconds. */
  readonly dur: number;
  /** The worker's process. */
  readonly pid: number;
  /** As `pid`. */
  readonly tid: number;
  /** The viewer shows this for a selected task. */
  readonly args: { readonly failed: boolean };
}

/** `origin`: when the host began, in milliseconds since 1970. */
export function traceOf({ origin, tasks }: { origin: number; tasks: readonly FinishedTask[] }): TraceEvent[] {
  return tasks.map(({ task, pid, start, duration, hasFailed }) => ({
    name: task,
    ph: "X",
    ts: origin * 1000 + start,
    dur: duration,
    pid,
    tid: pid,
    args: { failed: hasFailed },
  }));
}

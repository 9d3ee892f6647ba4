/** The rules by which a host runs one call of a task. */
export interface JobOptions {
  readonly idempotent: boolean;
  /** How often the task may run again. */
  readonly retries: number;
  readonly timeoutMs?: number;
  /** The workers that it takes at once. Default: 1. */
  readonly cpus?: number;
  /** The amounts of named resources that it takes. */
  readonly resources?: Readonly<Record<string, number>>;
}

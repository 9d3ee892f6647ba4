/** How the host schedules and retries one call of a task. */
export interface JobOptions {
  readonly idempotent: boolean;
  /** Maximum number of retries. */
  readonly retries: number;
  readonly timeoutMs?: number;
  /** The number of workers to reserve. Default: 1. */
  readonly cpus?: number;
  /** The amounts of named resources to reserve. */
  readonly resources?: Readonly<Record<string, number>>;
}

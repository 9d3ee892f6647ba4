/** An exponential backoff, usually in milliseconds. */
export interface Backoff {
  readonly initial: number;
  readonly max: number;
}

/** The delay before a retry. It doubles with each of the `earlierRetries`, up to the maximum. */
export function backoffDelay({ initial, max }: Backoff, earlierRetries: number): number {
  return Math.min(max, initial * 2 ** earlierRetries);
}

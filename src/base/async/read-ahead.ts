/** The key of the method of a `ReadAhead`. */
export const READ_AHEAD: unique symbol = Symbol.for("plasmid.readAhead");

/** An async iterable that can be read ahead of a loop without loss: it takes back the items that were not acknowledged. */
export interface ReadAhead {
  [READ_AHEAD](): {
    /** Resolves to undefined at the end. With `isError`, a loop would have thrown `value`. */
    read(): Promise<{ readonly value: unknown; readonly isError?: boolean; readonly ack: () => void } | undefined>;
    close(): void;
    /** Whether neither an item nor the end can arrive until some reader acknowledges what it holds. */
    isStalled(): boolean;
  };
}

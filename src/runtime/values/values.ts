/** Shows, compares and inspects values. */

export function inspect(value: unknown, options?: { depth?: number; compact?: boolean }): string {
  return Bun.inspect(value, options);
}

/** Compares plain data. The runtimes differ on prototypes and on properties that are undefined. */
export function deepEquals(a: unknown, b: unknown): boolean {
  return Bun.deepEquals(a, b);
}

/** Whether a promise is known to be fulfilled. A runtime that cannot tell returns false. */
export function isFulfilled(promise: Promise<unknown>): boolean {
  return Bun.peek.status(promise) === "fulfilled";
}

/** Returns the result of a promise for which `isFulfilled` is true. Other values are returned as they are. */
export function peek<T>(value: T | PromiseLike<T>): T {
  return Bun.peek(value as T) as T;
}

/** The number of terminal columns that a text takes. */
export function stringWidth(text: string): number {
  return Bun.stringWidth(text);
}

export function truncateToWidth(text: string, width: number): string {
  return Bun.stringWidth(text) > width ? Bun.sliceAnsi(text, 0, width) : text;
}

/** The error classes of the runtime's own modules that have no state besides their properties, by module. */
export const RUNTIME_ERRORS: Readonly<Record<string, Readonly<Record<string, () => unknown>>>> = {
  bun: {
    SQLError: () => Bun.SQL.SQLError,
    PostgresError: () => Bun.SQL.PostgresError,
    MySQLError: () => Bun.SQL.MySQLError,
    SQLiteError: () => Bun.SQL.SQLiteError,
  },
};

/** With more bytes of UTF-8 for each code unit, copying a string as UTF-16 is faster than converting it. */
export const MAX_UTF8_RATIO: number = 1.5;

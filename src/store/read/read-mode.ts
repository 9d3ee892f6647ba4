import type { ObjectRef } from "../../object/ref.ts";

/** How `Resolver.resolve` reads an object. */
export const ReadMode = {
  /** Restores a spilled object synchronously, and waits for parts that are on another node. */
  BLOCKING: 0,
  /** Returns `{ spilled, ref }` for a spilled object. */
  NON_BLOCKING: 1,
  /** Returns `{ absent }` for a spilled object. */
  IN_MEMORY: 2,
  /** Like BLOCKING, but returns `{ absent, parts }` instead of waiting for another node. */
  LOCAL: 3,
  /** Like BLOCKING, but returns a `ValueWithBuffers` and throws if the object is absent. */
  LEASE: 4,
  /** Like BLOCKING, but copies the buffers, so that they hold no store memory. */
  COPY: 5,
} as const;
export type ReadMode = (typeof ReadMode)[keyof typeof ReadMode];

/** Whether a read waits until a spilled object is restored. */
export function blocks(mode: ReadMode): boolean {
  return mode !== ReadMode.NON_BLOCKING && mode !== ReadMode.IN_MEMORY;
}

/** Whether a read may reuse an earlier read's parts. A lease releases their views, and a copy must have none. */
export function sharesParts(mode: ReadMode): boolean {
  return mode !== ReadMode.LEASE && mode !== ReadMode.COPY;
}

export interface Found {
  readonly value: unknown;
}

interface Incomplete {
  /** The values of the parts that were read. A caller that retries must retain them, or they could be spilled again. */
  readonly held?: readonly object[];
}

/** The object is not sealed yet, or the name is unbound. */
export interface Absent extends Incomplete {
  readonly absent: true;
  /** Set if the object itself is there: the part that is missing, and those after it. */
  readonly parts?: readonly ObjectRef[];
  readonly value?: undefined;
}

/** The object, or one of its parts, must be restored from disk first. */
export interface Spilled extends Incomplete {
  readonly spilled: true;
  readonly ref: ObjectRef;
  readonly value?: undefined;
}

import { Cache } from "../../src/cache/index.ts";
import { Store } from "../../src/index.ts";
import { actor, Pool, task } from "../../src/tasks/index.ts";

export const firstByte = task(import.meta, "firstByte", (frame: Uint8Array) => frame[0]);
export const identity = task(import.meta, "identity", (value: unknown) => value);
/** It waits for a name, so that its worker is free for other tasks. */
export const unending = task(import.meta, "unending", (): Promise<unknown> => Pool.current.store.get("never"));
export const Echo = actor(
  import.meta,
  "Echo",
  class {
    echo(value: number): number {
      return value;
    }
  },
);

/** What a crowd fills, and a call uses. */
export interface Scene {
  readonly directory: string;
  readonly store: Store;
  /** A second instance of `store`, as a library of the application would open. */
  readonly other: Store;
  readonly cache: Cache<number>;
}

/** Also opens a pool on the store, as `Pool.current`. */
export async function openScene(name: string, directory: string): Promise<Scene> {
  const options = { directory, lifetime: "last-close" } as const;
  const pool = await Pool.open(name, { ...options, workers: 1 });
  const other = Store.open(name, { directory });
  return { directory, store: pool.store, other, cache: Cache.open(name, { ...options, capacity: "256MiB" }) };
}

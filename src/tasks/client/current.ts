import { InvalidArgumentError } from "../../base/errors.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import type { RefStream } from "./stream.ts";
import type { SubmitOptions, Task } from "./task.ts";

/** The ref to the result of a task, the refs to its results, or those of a generator. */
export type RefsOfCall = ObjectRef | ObjectRef[] | RefStream;

/** Takes the calls of tasks: a pool, or a worker of one. */
export interface TaskPool {
  /** The store with the parameters and results. */
  readonly store: Store;
  /** @internal See `Task.submit`. */
  submit(task: Task, args: readonly unknown[], options?: SubmitOptions): RefsOfCall;
  /** @internal See `Task.submitAsync`. */
  submitAsync(task: Task, args: readonly unknown[], options?: SubmitOptions): Promise<RefsOfCall>;
  /** @internal See `PoolClient.openGate`. */
  openGate(gate: ObjectRef, goesOn: boolean): void;
}

const pools: TaskPool[] = [];

/** The pool that was opened last and is still open. @throws InvalidArgumentError if there is none */
export function currentPool(): TaskPool {
  const pool = pools.at(-1);
  if (pool !== undefined) return pool;
  throw new InvalidArgumentError("no pool is open", {}, 'open one first: await Pool.open("name")');
}

/** The pool of a ref, or else the one with a store of this name that was opened last, or the current one. */
export function poolWith(store: string | undefined, ref?: ObjectRef): TaskPool {
  const own = ref && pools.findLast(pool => pool.store === ref.home);
  return own ?? pools.findLast(pool => pool.store.name === store) ?? currentPool();
}

/** Makes a pool the current one until the returned function is called. */
export function enterPool(pool: TaskPool): () => void {
  pools.push(pool);
  return () => {
    const at = pools.lastIndexOf(pool);
    if (at >= 0) pools.splice(at, 1);
  };
}

// Test doubles and wrappers that compiled with a release. A type that an application implements can break although every call of
// it still compiles. spec/types/package-types.spec.ts compiles this file against the packed package with each compiler.
import type { ObjectRef, Store, ValueOf, WaitOptions } from "plasmid-store";
import type { Cache, ComputeContext, GetOrSetOptions, InferredValue } from "plasmid-store/cache";
import type { Pool, PoolClient } from "plasmid-store/tasks";

interface User {
  name: string;
}
type Compute<T> = (context: ComputeContext<T>) => T | Promise<T>;
type Computing<T> = Pick<Cache<T>, "getOrSet">;
type Getting = Pick<Pool, "get">;

declare const user: User;
declare const context: ComputeContext<never>;
declare const users: Cache<User>;
declare const pool: Pool;
declare const store: Store;
declare const values: Map<ObjectRef, unknown>;

// Since 0.6

export class MapCache<T> implements Computing<T> {
  readonly values = new Map<string, T>();

  async getOrSet(key: string, compute: Compute<T>): Promise<T> {
    return this.values.get(key) ?? compute(context);
  }
}

export const cachesOf06: Computing<User>[] = [
  new MapCache<User>(),
  { getOrSet: async () => user },
  { getOrSet: async (_key, compute) => compute(context) },
  { getOrSet: (...args) => users.getOrSet(...args) },
  { getOrSet: (key, compute, options) => users.getOrSet(key, compute, { ...options, ttl: 1 }) },
  {
    getOrSet: (key: string, compute: Compute<User>, options?: GetOrSetOptions<User>) =>
      users.getOrSet(key, compute, options),
  },
];

export const untypedCache: Computing<unknown> = { getOrSet: async (_key, compute) => compute(context) };

export const readThrough: Pick<Cache<User>, "get" | "getOrSet"> = {
  get: () => user,
  async getOrSet(key, compute) {
    return this.get(key) ?? compute(context);
  },
};

export class MapPool implements Getting {
  async get<T>(ref: ObjectRef<T>, _options?: WaitOptions): Promise<T> {
    return values.get(ref) as T;
  }
}

export declare abstract class LoggingPool extends PoolClient {
  get<T>(ref: ObjectRef<T>, options?: WaitOptions): Promise<T>;
}

export const poolsOf06: Getting[] = [
  new MapPool(),
  store,
  { get: async <T>(ref: ObjectRef<T>) => values.get(ref) as T },
  { get: async ref => values.get(ref) as never },
  { get: async ref => store.getSync(ref) },
  { get: (ref, options) => pool.get(ref, options) },
  { get: () => Promise.reject(new Error("gone")) },
];

// Since 0.7

export const cacheOf07: Computing<User> = {
  async getOrSet<F, C>(this: C, _key: string, compute: Compute<User> & F) {
    return (await compute(context)) as User & InferredValue<C, F>;
  },
};

export declare class ArrayPool implements Getting {
  get<T>(ref: ObjectRef<T>): Promise<T>;
  get<T>(refs: readonly ObjectRef<T>[]): Promise<T[]>;
  get<const R extends ObjectRef | readonly ObjectRef[]>(refs: R): Promise<ValueOf<R>>;
}

export function getAny<R extends ObjectRef | readonly ObjectRef[]>(refs: R): Promise<ValueOf<R>> {
  return pool.get(refs);
}

export async function useTypeArguments(count: ObjectRef<number>, name: ObjectRef<string>) {
  (await pool.get<number>([count])) satisfies number[];
  (await pool.get<[ObjectRef<number>, ObjectRef<string>]>([count, name])) satisfies [number, string];
  (await users.getOrSet<() => User, Cache<User>>("ada", () => user)) satisfies User;
  undefined satisfies Awaited<ReturnType<Pool["get"]>>;
  [[count]] satisfies Parameters<Pool["get"]>;
  // @ts-expect-error: a pool reads no names
  await pool.get("name");
}

/** A method of a union can be called only if its signatures can be merged. */
export async function useUnions(cache: Cache<User> | Cache<Date>, either: Pool | MapPool, count: ObjectRef<number>) {
  (await cache.getOrSet("key", () => Object.assign(new Date(), user))) satisfies User | Date;
  (await either.get(count)) satisfies number;
}

import { race } from "../../base/async/race.ts";
import { InvalidArgumentError, NodeUnavailableError, ObjectLostError } from "../../base/errors.ts";
import { REDUCE } from "../../codec/classes/serializers.ts";
import { watchProxies } from "../../gc/thread.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { inEmptyContext } from "../../runtime/context/empty-context.ts";
import { ActorDiedError } from "../protocol/errors.ts";
import type { ActorAddress, ActorId } from "../protocol/messages.ts";
import {
  type ActorCallOptions,
  type CallLimits,
  callWithin,
  checkCallOptions,
  METHOD,
  streamWithin,
} from "./actor-call.ts";
import { mayHaveMethod } from "./actor-members.ts";
import type { PoolClient } from "./client.ts";
import { currentContext } from "./context.ts";
import { findPool, openPoolOn } from "./current.ts";
import type { RefStream } from "./stream.ts";
import type { StreamOr, Submitted } from "./task.ts";

type Method = (...args: never[]) => unknown;

type Methods<T> = { [K in keyof T]: T[K] extends Method ? K : never }[keyof T] & string;

/** An actor's methods, in the form that returns refs to future results. A generator returns a `RefStream`. */
export type ActorCalls<T> = {
  readonly [K in Methods<T>]: T[K] extends (...args: infer A) => infer R
    ? (...args: Submitted<A>) => StreamOr<R, ObjectRef<Awaited<R>>>
    : never;
};

/** An actor's methods, which return promises, or a `RefStream` for a generator. The same methods under `call` return refs. */
export type BoundActor<T> = {
  readonly [K in Methods<T>]: T[K] extends (...args: infer A) => infer R
    ? (...args: Submitted<A>) => StreamOr<R, Promise<Awaited<R>>>
    : never;
} & { readonly call: ActorCalls<T> };

/**
 * A handle to an actor: its methods, and `with`, which applies a timeout or a signal to calls. Disposing of any handle
 * stops the actor.
 *
 * @example
 * ```ts
 * await using counter = await Counter.create();
 * console.log(await counter.add(2)); // 2
 * console.log(await counter.with({ timeout: 5000 }).add(1)); // 3
 * ```
 */
export type ActorProxy<T> = BoundActor<T> &
  AsyncDisposable &
  ("with" extends Methods<T> ? unknown : { with(options: ActorCallOptions): BoundActor<T> });

/**
 * A handle to a group of actors, which works like that of one actor. Iterating over it yields its actors, and disposing of
 * it stops them all.
 */
export type ActorGroup<T> = ActorProxy<T> & Iterable<ActorProxy<T>>;

const poolOf = ({ store, token }: ActorId) => findPool(store, token) as PoolClient;

const addressOf = ({ number, node }: ActorId): ActorAddress => ({ number, ...(node !== undefined && { node }) });

/** The target of an actor proxy. It is a class because the codec recognizes values by class. */
class Reference {
  readonly #actor: ActorId;
  readonly #pool: PoolClient;

  constructor(actor: ActorId, pool: PoolClient) {
    this.#actor = actor;
    this.#pool = pool;
  }

  [REDUCE] = () => [actorProxy, [this.#actor]];

  // Without this, string conversion would call the remote `toString` and `valueOf`, which return promises.
  [Symbol.toPrimitive] = () => `actor ${this.#actor.number}`;

  [Symbol.asyncDispose] = async () => {
    const actor = this.#actor;
    // An actor ends with its pool. Only one on a server can outlive that, and needs a later connection to stop it.
    const mayLiveOn = () => !this.#pool.isHost && (actor.isDetached || openPoolOn(actor.store) !== undefined);
    if (!this.#pool.store.closed) await this.#pool.disposeActor(addressOf(actor), actor.actors);
    else if (mayLiveOn()) await poolOf(actor).disposeActor(addressOf(actor), actor.actors);
  };
}

// Throws a helpful error, instead of "not iterable", when `for await` is used on an actor method's result.
function rejectIteration(this: Promise<unknown>): never {
  this.catch(() => undefined);
  const advice = "await its result, or declare it as a generator: async *name()";
  throw new InvalidArgumentError("the actor's method is not a generator function", {}, advice);
}

// A large result can be lost with the actor's node after the call. Callers should only have to handle ActorDiedError.
function rethrowLoss(task: string, error: unknown): never {
  if (!(error instanceof ObjectLostError || error instanceof NodeUnavailableError)) throw error;
  throw new ActorDiedError(
    `the actor of call "${task}" is gone, and so is the result: ${error.message}`,
    { task, pid: 0 },
    error,
  );
}

/** Stops awaiting a call when the task `creator` is cancelled, so that it ends and drops its actor's resources. */
function untilCancelled(call: Promise<unknown>, creator: number | undefined): Promise<unknown> {
  const context = currentContext();
  const signal = creator && creator === context?.caller && context.actor === undefined ? context.signal : undefined;
  // Calls that the task makes to clean up are awaited as usual.
  if (signal?.aborted !== false) return call;
  const onAbort = (): never => {
    // The task may not be awaiting this call.
    raced.catch(() => {});
    throw signal.reason;
  };
  const raced: Promise<unknown> = race(call, { signal, onAbort });
  return raced;
}

/** Proxies of unnamed actors in this process: the total created, and those not yet garbage collected. */
const proxyCounts = { created: 0, live: 0 };

const dropped = new FinalizationRegistry(() => proxyCounts.live--);

/** @internal Deserializes an actor proxy. Encoded data refers to this function by name. */
export function actorProxy(actor: ActorId): object {
  return createProxy(actor, poolOf(actor));
}

/** Creates a proxy that calls the actor through `pool`. `limits` apply to each of its calls. */
export function createProxy(actor: ActorId, pool: PoolClient, limits?: CallLimits, creator?: number): object {
  const refMethod =
    (method: string) =>
    (...args: readonly unknown[]) => {
      const send = () => pool.callActor(actor, method, args, "call", limits) as ObjectRef;
      return limits === undefined ? send() : callWithin(pool, method, limits, send);
    };
  const streamMethod =
    (method: string) =>
    (...args: readonly unknown[]) => {
      const send = () => pool.callActor(actor, method, args, "stream", limits) as RefStream;
      return limits === undefined ? send() : streamWithin(pool, method, limits, send);
    };
  const methodOf = (name: string, plain: (method: string) => object) =>
    actor.generators?.includes(name) ? streamMethod(name) : plain(name);
  const promiseMethod =
    (method: string) =>
    (...args: readonly unknown[]) => {
      const read =
        limits === undefined
          ? (pool.callActor(actor, method, args, "run") as Promise<unknown>)
          : pool.get(refMethod(method)(...args));
      const value: Promise<unknown> & { [Symbol.asyncIterator]?: unknown } = actor.isPlaced
        ? untilCancelled(read.catch(rethrowLoss.bind(undefined, method)), actor.token && creator) // A closure would retain the actor.
        : read;
      value[Symbol.asyncIterator] = rejectIteration;
      return value;
    };
  const bound = (call: object & { [METHOD]?: unknown }, method: string) => {
    call[METHOD] = { actor, pool, method, limits };
    return call;
  };
  // `proxy.call` is itself callable, because the actor's class may have a method named `call`.
  const calls = new Proxy(methodOf("call", promiseMethod), {
    get: (_, name) => (typeof name === "string" ? bound(methodOf(name, refMethod), name) : undefined),
  });
  const reference = new Reference(actor, pool);
  if (actor.actors !== undefined) {
    const { actors, concurrency, isIdempotent: _, ...common } = actor;
    const proxyOf = (number: number) =>
      createProxy({ ...common, number, concurrency: concurrency! / actors.length }, pool, limits, creator);
    let proxies: object[] | undefined;
    const iterate = () => {
      proxies ??= actors.map(proxyOf);
      return proxies.values();
    };
    Object.defineProperty(reference, Symbol.iterator, { value: iterate });
  }
  if (actor.token !== undefined) {
    if (proxyCounts.created++ === 0) inEmptyContext(() => watchProxies(proxyCounts));
    proxyCounts.live++;
    dropped.register(reference, undefined);
  }
  return new Proxy(reference, {
    get(target, name) {
      if (name === "call") return calls;
      if (name === "with" && !actor.hasWith)
        return (options?: ActorCallOptions) =>
          createProxy(actor, pool, { ...limits, ...checkCallOptions(options) }, creator);
      const isRemote = typeof name === "string" && !Object.hasOwn(target, name) && mayHaveMethod(actor.members, name);
      return isRemote ? bound(methodOf(name, promiseMethod), name) : Reflect.get(target, name);
    },
    has: (target, name) =>
      name in target ||
      name === "call" ||
      name === "with" ||
      (actor.members?.names.includes(name as string) === true && mayHaveMethod(actor.members, name as string)),
  });
}

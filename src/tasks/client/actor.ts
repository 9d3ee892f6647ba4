import { checkOptionsStrict } from "../../base/arguments.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import { OptionNames } from "../../base/option-names.ts";
import { REDUCE } from "../../codec/classes/serializers.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { Definitions, type Identity, withoutFingerprints } from "../protocol/definitions.ts";
import type { ActorAddress } from "../protocol/messages.ts";
import type { PoolClient } from "./client.ts";
import { currentPool, findPool } from "./current.ts";
import type { Submitted } from "./task.ts";

/**
 * A class that can be used as an actor.
 *
 * @example `const type: ActorType = class {};`
 */
export type ActorType = new (...args: never[]) => object;

/**
 * Options for creating an actor.
 *
 * @example `const options: ActorOptions<[string]> = { args: ["one"], name: "counter", restarts: 2 };`
 */
export interface ActorOptions<A extends unknown[] = unknown[]> {
  /** The constructor's arguments. Default: none. */
  args?: A;
  /** A name under which `lookup` finds the actor. Default: none. */
  name?: string;
  /** Maximum restarts after a crash. Each reruns the constructor, then `onRestart` if defined. Default: 0. */
  restarts?: number;
  /** Maximum concurrent calls, for async methods. Default: 1, so calls run in order. */
  concurrency?: number;
  /** Outlives the process that created it, until it is disposed or its pool closes. Needs a `name`. Default: false. */
  detached?: boolean;
}

const CREATE_OPTION_NAMES = new OptionNames<ActorOptions>("create", {
  args: 1,
  name: 1,
  restarts: 1,
  concurrency: 1,
  detached: 1,
});

/** The parameters of `Actor.create`. The options are optional if the constructor needs no arguments. */
type CreateParameters<A extends unknown[]> = [] extends A
  ? [options?: ActorOptions<A>]
  : [options: ActorOptions<A> & { args: A }];

/** Identifies an actor in messages. */
export interface ActorId extends ActorAddress {
  /** The name of the store that the actor's pool uses. */
  readonly store?: string;
  /** An object that every proxy of an unnamed actor holds a ref to. The actor stops when no such ref is left. */
  readonly token?: ObjectRef;
}

type Method = (...args: never[]) => unknown;

type Methods<T> = { [K in keyof T]: T[K] extends Method ? K : never }[keyof T] & string;

/**
 * An actor's methods, in the form that returns refs to future results.
 *
 * @example `const calls: ActorCalls<{ add(by: number): number }> = (await Counter.create()).call;`
 */
export type ActorCalls<T> = {
  readonly [K in Methods<T>]: T[K] extends (...args: infer A) => infer R
    ? (...args: Submitted<A>) => ObjectRef<Awaited<R>>
    : never;
};

/**
 * A handle to an actor. Its methods return promises; the same methods under `call` return refs.
 *
 * @example
 * ```ts
 * await using counter = await Counter.create();
 * console.log(await counter.add(2)); // 2
 * ```
 */
export type ActorProxy<T> = {
  readonly [K in Methods<T>]: T[K] extends (...args: infer A) => infer R
    ? (...args: Submitted<A>) => Promise<Awaited<R>>
    : never;
} & { readonly call: ActorCalls<T> } & AsyncDisposable;

/** The pool operations that actors need. */
export interface ActorPool extends PoolClient {
  createActor(module: string, type: string, options: ActorOptions): Promise<ActorId>;
  findActor(name: string): Promise<ActorId | undefined>;
  endActor(actor: ActorAddress): Promise<void>;
}

const actorPool = () => currentPool() as unknown as ActorPool;

const poolOf = ({ store, token }: ActorId) => findPool(store, token) as unknown as ActorPool;

const addressOf = ({ number, node }: ActorId): ActorAddress => ({ number, ...(node !== undefined && { node }) });

/** The target of an actor proxy. It is a class because the codec recognizes values by class. */
class Reference {
  readonly #actor: ActorId;

  constructor(actor: ActorId) {
    this.#actor = actor;
  }

  [REDUCE] = () => [actorProxy, [this.#actor]];

  // Without this, string conversion would call the remote `toString` and `valueOf`, which return promises.
  [Symbol.toPrimitive] = () => `actor ${this.#actor.number}`;

  [Symbol.asyncDispose] = () => poolOf(this.#actor).endActor(addressOf(this.#actor));
}

// Throws a helpful error, instead of "not iterable", when `for await` is used on an actor method's result.
function rejectIteration(this: Promise<unknown>): never {
  this.catch(() => undefined);
  const advice = "return an array, or use a generator task";
  throw new InvalidArgumentError("an actor method cannot be a generator", {}, advice);
}

/** Proxies of unnamed actors in this process: the total created, and those not yet garbage collected. */
export const proxyCounts = { created: 0, live: 0 };

const dropped = new FinalizationRegistry(() => proxyCounts.live--);

/** @internal Creates or deserializes an actor proxy. Encoded data refers to this function by name. */
export function actorProxy(actor: ActorId): object {
  const pool = poolOf(actor);
  const refMethod =
    (method: string) =>
    (...args: readonly unknown[]) =>
      pool.callActor(addressOf(actor), method, args, actor.token);
  const promiseMethod =
    (method: string) =>
    (...args: readonly unknown[]) =>
      Object.assign(pool.get(refMethod(method)(...args)), { [Symbol.asyncIterator]: rejectIteration });
  // `proxy.call` is itself callable, because the actor's class may have a method named `call`.
  const calls = new Proxy(promiseMethod("call"), {
    get: (_, name) => (typeof name === "string" ? refMethod(name) : undefined),
  });
  const reference = new Reference(actor);
  if (actor.token !== undefined) {
    proxyCounts.created++;
    proxyCounts.live++;
    dropped.register(reference, undefined);
  }
  return new Proxy(reference, {
    get(target, name) {
      if (name === "call") return calls;
      if (typeof name !== "string") return Reflect.get(target, name);
      // `await` and JSON.stringify probe for these names, so they must not be treated as remote methods.
      if (name === "then" || name === "toJSON" || name === "constructor") return undefined;
      return promiseMethod(name);
    },
  });
}

/**
 * A class whose instances each run in their own process. Use it for state that cannot be stored, such as a connection
 * or a lock.
 *
 * @example `const Counter = actor(import.meta, "Counter", class { count = () => 1; });`
 */
export class Actor<C extends ActorType> {
  /** The actor's name within its module. */
  readonly name: string;
  /** The path of the module that defines it. */
  readonly module: string;
  /** The class itself. */
  readonly type: C;
  /** @internal */
  readonly identity: Identity;

  /** @internal Use `actor`. */
  constructor(module: string, identity: Identity, type: C) {
    this.module = module;
    this.identity = identity;
    this.name = withoutFingerprints(identity.key);
    this.type = type;
  }

  /** @internal Serializes the definition, so it can be passed as an argument. */
  [REDUCE](): unknown[] {
    return [sentActor, [this.module, this.identity.key]];
  }

  /**
   * Starts a process that holds one instance of the class.
   *
   * @throws (rejects) TaskError if the constructor throws; InvalidArgumentError if the name is taken;
   * DirectoryUnavailableError if the cluster cannot check the name.
   * @example `await using counter = await Counter.create({ name: "visitors", restarts: 2 });`
   */
  async create(...[options = {}]: CreateParameters<ConstructorParameters<C>>): Promise<ActorProxy<InstanceType<C>>> {
    checkOptionsStrict(options, "{ args: [first, second] }", CREATE_OPTION_NAMES);
    if (!Array.isArray(options.args ?? []))
      throw new InvalidArgumentError("args is not an array", {}, "write create({ args: [first, second] })");
    const actor = await actorPool().createActor(this.module, this.identity.key, options);
    return actorProxy(actor) as ActorProxy<InstanceType<C>>;
  }

  /**
   * Finds a named actor, from any process of the pool.
   *
   * @throws (rejects) InvalidArgumentError if not found; in a cluster, DirectoryUnavailableError, NodeUnavailableError.
   * @example `const again = await Counter.lookup("counter");`
   */
  async lookup(name: string): Promise<ActorProxy<InstanceType<C>>> {
    if (typeof name !== "string") throw new InvalidArgumentError(`the actor's name is ${name}`, {}, "pass a string");
    const found = await actorPool().findActor(name);
    if (found === undefined)
      throw new InvalidArgumentError(`no actor is named ${JSON.stringify(name)}`, {}, "create it first");
    return actorProxy(found) as ActorProxy<InstanceType<C>>;
  }
}

const actors = new Definitions<Actor<ActorType>>();

/**
 * Defines an actor class. Actor processes import the module, so define it at the top level.
 *
 * @param meta the module's `import.meta`
 * @param name the name of the class; must be unique in the module
 * @throws InvalidArgumentError if an argument is invalid.
 * @example
 * ```ts
 * const Clock = actor(import.meta, "Clock", class {
 *   #since = Date.now();
 *   age() {
 *     return Date.now() - this.#since;
 *   }
 * });
 * ```
 */
export function actor<C extends ActorType>(meta: ImportMeta, name: string, type: C): Actor<C> {
  if (typeof meta?.path !== "string" || typeof name !== "string" || name === "" || typeof type !== "function") {
    throw new InvalidArgumentError(
      "an actor needs its module, a name and a class",
      {},
      'write actor(import.meta, "Name", class { … })',
    );
  }
  return actors.add(
    meta,
    name,
    type,
    identity => new Actor<ActorType>(meta.path, identity, type),
  ) as unknown as Actor<C>;
}

/** @internal Deserializes an actor definition. Encoded data refers to this function by name. */
export function sentActor(module: string, key: string): Actor<ActorType> {
  const known = actors.find(module, key);
  if (known !== undefined) return known;
  const fail = (): never => {
    const what = `the class of actor "${withoutFingerprints(key)}" is not defined in this process`;
    throw new InvalidArgumentError(what, {}, `import ${module} to use it here, or create an actor`);
  };
  return new Actor(
    module,
    { key },
    class {
      constructor() {
        fail();
      }
    },
  );
}

export function findActorType(module: string, key: string): ActorType | undefined {
  return actors.find(module, key)?.type;
}

/** See `Definitions.conflictOf`. */
export function actorConflictOf(module: string, key: string): string | undefined {
  return actors.conflictOf(module, key);
}

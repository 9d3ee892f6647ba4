import { checkOnlyOptions } from "../../base/arguments.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import { OptionNames } from "../../base/option-names.ts";
import { REDUCE } from "../../codec/classes/serializers.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { Definitions, type Identity, withoutFingerprints } from "../protocol/definitions.ts";
import type { ActorAddress } from "../protocol/messages.ts";
import type { PoolClient } from "./client.ts";
import { currentPool, poolWith } from "./current.ts";
import type { Submitted } from "./task.ts";

/**
 * A class that an actor can have.
 *
 * @example `const type: ActorType = class {};`
 */
export type ActorType = new (...args: never[]) => object;

/**
 * How an actor is made.
 *
 * @example `const options: ActorOptions<[string]> = { args: ["one"], name: "counter", restarts: 2 };`
 */
export interface ActorOptions<A extends unknown[] = unknown[]> {
  /** The parameters of the constructor. Default: none. */
  args?: A;
  /** The name for `lookup`. Default: none. */
  name?: string;
  /** How often the actor is made again after its process has died. Its constructor then runs again, and after it `onRestart` if there is one. Default: 0. */
  restarts?: number;
  /** Calls that run at once, for methods that wait. Default: 1, so that calls run in order. */
  concurrency?: number;
  /** The actor lives on when the program that created it ends, until its `using` block or its pool does. It needs a name. Default: false. */
  detached?: boolean;
}

const CREATE_OPTION_NAMES = new OptionNames<ActorOptions>("create", {
  args: 1,
  name: 1,
  restarts: 1,
  concurrency: 1,
  detached: 1,
});

/** The options may be left out if the constructor needs no parameters. */
type CreateParameters<A extends unknown[]> = [] extends A
  ? [options?: ActorOptions<A>]
  : [options: ActorOptions<A> & { args: A }];

/** An actor, as messages name it. */
export interface ActorId extends ActorAddress {
  /** The store of its pool. */
  readonly store?: string;
  /** An actor without a name lives as long as somebody has a ref to this object. */
  readonly token?: ObjectRef;
}

type Method = (...args: never[]) => unknown;

/** The names of the methods. */
type Methods<T> = { [K in keyof T]: T[K] extends Method ? K : never }[keyof T] & string;

/**
 * The methods of an actor, which return refs to their future results.
 *
 * @example `const calls: ActorCalls<{ add(by: number): number }> = (await Counter.create()).call;`
 */
export type ActorCalls<T> = {
  readonly [K in Methods<T>]: T[K] extends (...args: infer A) => infer R
    ? (...args: Submitted<A>) => ObjectRef<Awaited<R>>
    : never;
};

/**
 * An actor, as other processes use it. Its methods return promises; those of `call` return refs.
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

/** The calls of a pool that actors need. */
export interface ActorPool extends PoolClient {
  /** Starts an actor. */
  createActor(module: string, type: string, options: ActorOptions): Promise<ActorId>;
  /** A named actor; undefined if there is none. */
  findActor(name: string): Promise<ActorId | undefined>;
  endActor(actor: ActorAddress): Promise<void>;
}

const actorPool = () => currentPool() as unknown as ActorPool;

const poolOf = ({ store, token }: ActorId) => poolWith(store, token) as unknown as ActorPool;

const addressOf = ({ number, node }: ActorId): ActorAddress => ({ number, ...(node !== undefined && { node }) });

/** The target of an actor's proxy. The codec recognizes values by their classes. */
class Reference {
  readonly #actor: ActorId;

  constructor(actor: ActorId) {
    this.#actor = actor;
  }

  [REDUCE] = () => [actorProxy, [this.#actor]];

  // As a text, an actor must not be asked for its methods `toString` and `valueOf`, which return promises.
  [Symbol.toPrimitive] = () => `actor ${this.#actor.number}`;

  [Symbol.asyncDispose] = () => poolOf(this.#actor).endActor(addressOf(this.#actor));
}

// A loop over a promise would only say that it is not iterable.
function refuseLoop(this: Promise<unknown>): never {
  this.catch(() => undefined);
  const advice = "return a list, or write a task that is a generator";
  throw new InvalidArgumentError("a method of an actor cannot be a generator", {}, advice);
}

/** The proxies that keep actors in this process: those that it has ever had, and those that no garbage collection has found yet. */
export const proxyCounts = { made: 0, living: 0 };

const dropped = new FinalizationRegistry(() => proxyCounts.living--);

/** @internal Messages name this function, so that an actor can be a parameter or a result. */
export function actorProxy(actor: ActorId): object {
  const pool = poolOf(actor);
  const callOf =
    (method: string) =>
    (...args: readonly unknown[]) =>
      pool.callActor(addressOf(actor), method, args, actor.token);
  const methodOf =
    (method: string) =>
    (...args: readonly unknown[]) =>
      Object.assign(pool.get(callOf(method)(...args)), { [Symbol.asyncIterator]: refuseLoop });
  // The class may have a method of this name, too.
  const calls = new Proxy(methodOf("call"), {
    get: (_, name) => (typeof name === "string" ? callOf(name) : undefined),
  });
  const reference = new Reference(actor);
  if (actor.token !== undefined) {
    proxyCounts.made++;
    proxyCounts.living++;
    dropped.register(reference, undefined);
  }
  return new Proxy(reference, {
    get(target, name) {
      if (name === "call") return calls;
      if (typeof name !== "string") return Reflect.get(target, name);
      // An actor is no promise, though it would have a method of any name.
      if (name === "then" || name === "toJSON" || name === "constructor") return undefined;
      return methodOf(name);
    },
  });
}

/**
 * A class whose objects live in processes of their own. State that cannot be stored, such as a connection or a lock, belongs there.
 *
 * @example `const Counter = actor(import.meta, "Counter", class { count = () => 1; });`
 */
export class Actor<C extends ActorType> {
  /** The name within its module. */
  readonly name: string;
  /** The path of the module that defines it. */
  readonly module: string;
  /** The class itself. */
  readonly type: C;
  /** @internal */
  readonly identity: Identity;

  /** @internal Made by `actor`. */
  constructor(module: string, identity: Identity, type: C) {
    this.module = module;
    this.identity = identity;
    this.name = withoutFingerprints(identity.key);
    this.type = type;
  }

  /** @internal The definition can be a parameter, as a task can. */
  [REDUCE](): unknown[] {
    return [sentActor, [this.module, this.identity.key]];
  }

  /**
   * Starts a process with one object of the class.
   *
   * @throws (rejects) TaskError if the constructor throws; InvalidArgumentError if the name is taken; DirectoryUnavailableError if a cluster cannot check it.
   * @example `await using counter = await Counter.create({ name: "visitors", restarts: 2 });`
   */
  async create(...[options = {}]: CreateParameters<ConstructorParameters<C>>): Promise<ActorProxy<InstanceType<C>>> {
    checkOnlyOptions(options, "{ args: [first, second] }", CREATE_OPTION_NAMES);
    if (!Array.isArray(options.args ?? []))
      throw new InvalidArgumentError("args is no list", {}, "write create({ args: [first, second] })");
    const actor = await actorPool().createActor(this.module, this.identity.key, options);
    return actorProxy(actor) as ActorProxy<InstanceType<C>>;
  }

  /**
   * The actor with a name, in any process of the pool.
   *
   * @throws (rejects) InvalidArgumentError if there is none; in a cluster also DirectoryUnavailableError and NodeUnavailableError.
   * @example `const again = await Counter.lookup("counter");`
   */
  async lookup(name: string): Promise<ActorProxy<InstanceType<C>>> {
    if (typeof name !== "string") throw new InvalidArgumentError(`the actor's name is ${name}`, {}, "give a text");
    const found = await actorPool().findActor(name);
    if (found === undefined)
      throw new InvalidArgumentError(`no actor has the name ${JSON.stringify(name)}`, {}, "create it first");
    return actorProxy(found) as ActorProxy<InstanceType<C>>;
  }
}

const actors = new Definitions<Actor<ActorType>>();

/**
 * Defines the class of actors. Their processes import the module, so define it at the top.
 *
 * @param meta the module's `import.meta`
 * @param name the name of the class, which is unique in the module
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

/** @internal Messages name this function, so that the definition of an actor can be a parameter. */
export function sentActor(module: string, key: string): Actor<ActorType> {
  const known = actors.find(module, key);
  if (known !== undefined) return known;
  const refuse = (): never => {
    const what = `the class of actor "${withoutFingerprints(key)}" is not defined in this process`;
    throw new InvalidArgumentError(what, {}, `import ${module} to use it here, or create an actor`);
  };
  return new Actor(
    module,
    { key },
    class {
      constructor() {
        refuse();
      }
    },
  );
}

/** The class of this process with that key. */
export function findActorType(module: string, key: string): ActorType | undefined {
  return actors.find(module, key)?.type;
}

/** See `Definitions.conflictOf`. */
export function actorConflictOf(module: string, key: string): string | undefined {
  return actors.conflictOf(module, key);
}

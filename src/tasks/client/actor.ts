import { basename } from "node:path";
import { checkInteger, checkOptions, checkString, isCallback, showValue, wrongType } from "../../base/arguments.ts";
import { backoffDelay } from "../../base/async/backoff.ts";
import { attempt } from "../../base/attempt.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import { OptionNames } from "../../base/option-names.ts";
import { warnOnce } from "../../base/warnings.ts";
import { REDUCE } from "../../codec/classes/serializers.ts";
import { EncodedCopy } from "../../object/encoded.ts";
import { isRef, type ObjectRef } from "../../object/ref.ts";
import { hotReloads, keptAcrossReloads } from "../../runtime/modules/hot-reload.ts";
import { now, sleep } from "../../runtime/time/clock.ts";
import { valuesOf } from "../../store/access.ts";
import {
  bundledMetaAdvice,
  Definitions,
  type Identity,
  localPathOf,
  type ModuleMeta,
  pathOf,
  withoutFingerprints,
} from "../protocol/definitions.ts";
import { ActorNameTakenError, ActorNotFoundError } from "../protocol/errors.ts";
import {
  type ActorDetails,
  type ActorId,
  type ActorInfo,
  type FoundActor,
  MAX_GROUP_SIZE,
} from "../protocol/messages.ts";
import type { ActorPlacement } from "../protocol/task-call.ts";
import { ACTOR_LOOKUP_BACKOFF_MS, ACTOR_NAME_TIMEOUT_MS } from "../timeouts.ts";
import { generatorsOf } from "./actor-members.ts";
import { type ActorGroup, type ActorProxy, createProxy } from "./actor-proxy.ts";
import type { PoolClient } from "./client.ts";
import { currentCaller } from "./context.ts";
import { currentPool } from "./current.ts";
import { jobOptionsOf } from "./submit-options.ts";
import type { SubmitOptions, Submitted } from "./task.ts";

/** A class that can be used as an actor. */
export type ActorType = new (...args: never[]) => object;

/** Options for defining an actor. */
export interface ActorDefinitionOptions<A extends unknown[] = never[], T extends object = object> {
  /**
   * Creates the instance in place of `new`, from the `args` of `Actor.create`. It is called with the class as `this`, and
   * awaited before the first call and after each restart. Default: the constructor.
   */
  create: (...args: A) => T | PromiseLike<T>;
}

/** Selects the pool in which an actor is created or looked up. */
export interface ActorPoolOptions {
  /** The pool to use. Default: `Pool.current`. */
  pool?: PoolClient;
}

/** Options for creating an actor. */
export interface ActorOptions<A extends unknown[] = unknown[]> extends ActorPoolOptions {
  /** The arguments of the constructor, or of `create`. Refs among them are replaced by their values. Default: none. */
  args?: A;
  /** A name under which `lookup` finds the actor. Default: none. */
  name?: string;
  /**
   * Maximum restarts after a crash or the loss of the actor's node, or `Infinity`. Each restart is delayed like a
   * task's retry, and runs the constructor again, then `onRestart` if defined. Default: 0.
   */
  restarts?: number;
  /**
   * Maximum concurrent calls, for async methods. A call counts while it waits, and a generator until it ends. Default: 1,
   * so calls run in order.
   */
  concurrency?: number;
  /** Outlives the process that created it, until it is disposed or its pool closes. Needs a `name`. Default: false. */
  detached?: boolean;
  /**
   * The number of workers that the actor reserves for its lifetime. If this option, `resources` or `near` is set, the
   * actor is scheduled like a task, and may run on any node. Default: 0.
   */
  cpus?: number;
  /** The amounts of named resources that the actor holds for its lifetime. Default: none. */
  resources?: Readonly<Record<string, number>>;
  /** In a cluster, starts the actor on the node that holds this object. Default: none. */
  near?: ObjectRef;
}

/** Options for creating a group. Those of `ActorOptions` apply to each of its actors. */
export interface ActorGroupOptions<A extends unknown[] = unknown[]> extends Omit<ActorOptions<A>, "name" | "detached"> {
  /** The number of actors, from 1 to 1,000. No default. */
  size: number;
  /**
   * The methods are safe to run twice, so a call whose actor dies runs again, alone, at most twice. An actor that ignores
   * a timeout is killed and restarted, and a result that is lost with a node is computed again. Default: false, and such a
   * call fails with ActorDiedError.
   */
  idempotent?: boolean;
}

const SHARED_OPTIONS = {
  args: 1,
  restarts: 1,
  concurrency: 1,
  cpus: 1,
  resources: 1,
  near: 1,
  pool: 1,
} as const;
const ACTOR_OPTIONS = { ...SHARED_OPTIONS, name: 1, detached: "boolean" } as const;
const GROUP_OPTION_NAMES = new OptionNames<ActorGroupOptions>(
  "createGroup",
  { ...SHARED_OPTIONS, size: 1, idempotent: "boolean" },
  { name: "A group has no name: pass its handle to the tasks that need it." },
);
const CREATE_OPTION_NAMES = new OptionNames<ActorOptions>("create", ACTOR_OPTIONS);
const GET_OR_CREATE_OPTION_NAMES = new OptionNames<ActorOptions>("getOrCreate", ACTOR_OPTIONS);
const DEFINITION_OPTION_NAMES = new OptionNames<ActorDefinitionOptions>("actor", { create: 1 });
const LOOKUP_OPTION_NAMES = new OptionNames<ActorPoolOptions>("lookup", { pool: 1 });
const LIST_OPTION_NAMES = new OptionNames<ActorPoolOptions>("list", { pool: 1 });

/** The parameters of `Actor.create`. The options are optional if the constructor needs no arguments. */
type CreateParameters<A extends unknown[]> = [] extends A
  ? [options?: ActorOptions<Submitted<A>>]
  : [options: ActorOptions<Submitted<A>> & { args: Submitted<A> }];

/** The options of `Actor.getOrCreate`: a name, and `args` unless the constructor needs none. */
type NamedOptions<A extends unknown[]> = ActorOptions<Submitted<A>> & { name: string } & ([] extends A
    ? unknown
    : { args: Submitted<A> });

type GroupOptions<A extends unknown[]> = ActorGroupOptions<Submitted<A>> &
  ([] extends A ? unknown : { args: Submitted<A> });

function poolOf(options: ActorPoolOptions | undefined): PoolClient {
  const pool = (options?.pool ?? currentPool()) as PoolClient;
  if (typeof pool.createActor === "function") return pool;
  throw new InvalidArgumentError(`pool is ${showValue(pool)}`, {}, "pass the result of await Pool.open(name)");
}

function checkArgs({ args }: ActorOptions): void {
  if (!Array.isArray(args ?? []))
    throw new InvalidArgumentError("args is not an array", {}, "write create({ args: [first, second] })");
}

function placementOf({ args = [], cpus, resources, near }: ActorOptions): ActorPlacement | undefined {
  if (cpus === undefined && resources === undefined && near === undefined) return undefined;
  const options = jobOptionsOf({}, { cpus: cpus ?? 0, resources, near } as SubmitOptions);
  return { options, needs: args.some(isRef) ? args.filter(isRef) : undefined, near };
}

/**
 * Under `bun --hot`, the version of its module from which this process started each named actor, by the actor's number.
 * Hosts know only those of detached actors, because others normally stop before their creator's code changes.
 */
const startedVersions = keptAcrossReloads("startedVersions", () => new Map<number, string>());

function versions(): typeof import("../code/version.ts") {
  return require("../code/version.ts");
}

/** Whether this is an actor's process that is still importing the actor's module. */
export const actorProcess = { isImporting: false };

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
  /** @internal See `ActorDefinitionOptions.create`. */
  readonly factory: ActorDefinitionOptions["create"] | undefined;

  /** @internal Use `actor`. */
  constructor(module: string, identity: Identity, type: C, factory?: ActorDefinitionOptions["create"]) {
    this.factory = factory;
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
   * Lists the live actors of a pool or server. In a cluster, lists those of the local node.
   *
   * @example `for (const { name, isOutdated } of await Actor.list()) console.log(name, isOutdated);`
   */
  static async list(options?: ActorPoolOptions): Promise<ActorInfo[]> {
    checkOptions(options, "{ pool }", LIST_OPTION_NAMES);
    return await poolOf(options).ask("listActors", undefined);
  }

  /**
   * Starts a process that holds one instance of the class.
   *
   * @throws (rejects) TaskError if the constructor throws or no node has the resources; ActorNameTakenError; DirectoryUnavailableError if the
   * cluster cannot check the name.
   * @example `await using counter = await Counter.create({ name: "visitors", restarts: 2 });`
   */
  async create(...[options]: CreateParameters<ConstructorParameters<C>>): Promise<ActorProxy<InstanceType<C>>> {
    options ??= {};
    checkOptions(options, "{ args: [first, second] }", CREATE_OPTION_NAMES);
    checkArgs(options);
    return await this.#create(poolOf(options), options);
  }

  /**
   * Starts `size` actors behind one handle. Each call goes to the actor with the fewest calls, so calls may finish in any
   * order. The group works while any of its actors lives. If one fails to start, all are stopped.
   *
   * @throws (rejects) the errors of `create`; InvalidArgumentError if the pool has too few resources for all actors.
   * @example
   * ```ts
   * await using counters = await Counter.createGroup({ size: 2, restarts: 3 });
   * await counters.add(1); // on one of them
   * await Promise.all([...counters].map(counter => counter.add(1))); // on each
   * ```
   */
  async createGroup(options: GroupOptions<ConstructorParameters<C>>): Promise<ActorGroup<InstanceType<C>>> {
    checkOptions(options, "{ size: 4 }", GROUP_OPTION_NAMES);
    checkInteger(options?.size, "size", 1, MAX_GROUP_SIZE);
    checkArgs(options);
    return (await this.#create(poolOf(options), options)) as ActorGroup<InstanceType<C>>;
  }

  /**
   * Returns the actor with this name, and creates it if there is none. Of any number of concurrent callers on a pool,
   * server or cluster, exactly one creates it, and only that caller's options apply. Set `detached` if the actor must
   * outlive that caller.
   *
   * @throws (rejects) ActorNameTakenError if an actor of another class has the name; else as `create` and `lookup`.
   * @example `const counter = await Counter.getOrCreate({ name: "requests", detached: true });`
   */
  async getOrCreate(options: NamedOptions<ConstructorParameters<C>>): Promise<ActorProxy<InstanceType<C>>> {
    checkOptions(options, '{ name: "counter" }', GET_OR_CREATE_OPTION_NAMES);
    checkString(options?.name, "the actor's name");
    checkArgs(options);
    const pool = poolOf(options);
    const { name } = options;
    // The caller may change or release its arguments during the lookup. An encoding error matters only for creating.
    const own: ActorOptions = { ...options, args: [...(options.args ?? [])] };
    using copy = attempt(() => valuesOf(pool.store).codec.encoder.encodeCopy(own.args));
    let deadline: number | undefined;
    for (let round = 0; ; round++) {
      const found = await pool.ask("findActor", name);
      if (found === undefined) {
        try {
          return await this.#create(pool, own, copy && new EncodedCopy(copy));
        } catch (error) {
          // Another caller won. Its actor cannot be found until it starts, and holds the name until it has stopped.
          deadline ??= now() + ACTOR_NAME_TIMEOUT_MS;
          if (!(error instanceof ActorNameTakenError) || now() > deadline) throw error;
        }
      } else if (found.details.isStarting && !actorProcess.isImporting) {
        // Wait for the constructor, which may fail. An import must not wait: the constructor may be waiting for it.
        deadline = undefined;
      } else {
        const { type } = found.details;
        if (type === this.name) return this.#attach(pool, name, found);
        const what = `the name ${JSON.stringify(name)} belongs to an actor of class "${type}", not "${this.name}"`;
        throw new ActorNameTakenError(what, { store: pool.store.name }, "use another name");
      }
      await sleep(backoffDelay(ACTOR_LOOKUP_BACKOFF_MS, round));
    }
  }

  /**
   * Finds a named actor, from any process of the pool. Warns if it runs outdated code: after a deployment if it is
   * detached, or after a reload by `bun --hot`.
   *
   * @throws (rejects) ActorNotFoundError; in a cluster, DirectoryUnavailableError, NodeUnavailableError.
   * @example `const again = await Counter.lookup("counter");`
   */
  lookup(name: string, options?: ActorPoolOptions): Promise<ActorProxy<InstanceType<C>>>;
  async lookup(name: string, options?: ActorPoolOptions, list?: unknown): Promise<ActorProxy<InstanceType<C>>> {
    checkString(name, "the actor's name");
    if (isCallback(list)) options = undefined;
    checkOptions(options, "{ pool }", LOOKUP_OPTION_NAMES);
    const pool = poolOf(options);
    const found = await pool.ask("findActor", name);
    if (found !== undefined) return this.#attach(pool, name, found);
    const advice = "create it first, or use getOrCreate. Each Pool.open has its own names";
    throw new ActorNotFoundError(`no actor is named ${JSON.stringify(name)}`, { store: pool.store.name }, advice);
  }

  async #create(pool: PoolClient, options: ActorOptions, copy?: EncodedCopy): Promise<ActorProxy<InstanceType<C>>> {
    const { pool: _, args = [], cpus, resources, near, ...rules } = options;
    // JSON has no Infinity.
    if (rules.restarts === Infinity) rules.restarts = Number.MAX_SAFE_INTEGER;
    const placement = placementOf(options);
    const version = rules.name !== undefined && hotReloads() !== undefined && versions().versionOf(this.module);
    const { module, identity } = this;
    const created = await pool.createActor({ module, type: identity.key, args: copy ?? args, rules, placement });
    if (version) startedVersions.set(created.number, version);
    return this.#proxyOf(pool, created);
  }

  #attach(pool: PoolClient, name: string, { details, ...actor }: FoundActor): ActorProxy<InstanceType<C>> {
    if (this.#isOutdated(details, actor.number)) {
      const what = `The actor ${JSON.stringify(name)} was started from another version of ${this.module}`;
      const advice = "If its code is outdated, dispose of the actor and create it again";
      warnOnce("PLASMID_OUTDATED_ACTOR", String(actor.number), () => `${what}. ${advice}.`);
    }
    return this.#proxyOf(pool, actor);
  }

  // The host only sees edits of the actor's own files, but a new release may be in another directory or on another node.
  #isOutdated(details: ActorDetails, number: number): boolean {
    const { isOutdated, module, version = startedVersions.get(number) } = details;
    if (isOutdated || !version || basename(module) !== basename(this.module)) return isOutdated;
    const own = versions().versionOf(this.module);
    return own !== "" && own !== version;
  }

  #proxyOf(pool: PoolClient, actor: ActorId): ActorProxy<InstanceType<C>> {
    // The host knows about `with` only once the actor is constructed.
    const id = this.type.prototype?.with === undefined ? actor : { ...actor, hasWith: true };
    // An actor that runs outdated code gets the methods of this version when it restarts.
    const { members } = actor;
    const own = Object.getOwnPropertyNames(this.type.prototype ?? {}).filter(name => name !== "constructor");
    const all = members && { members: { ...members, names: [...new Set([...members.names, ...own])] } };
    const added = generatorsOf(this.type.prototype ?? {}).filter(name => !members?.names.includes(name));
    const generators = [...(members?.generators ?? []), ...added];
    return createProxy(
      { ...id, ...all, ...(generators.length > 0 && { generators }) },
      pool,
      undefined,
      currentCaller(),
    ) as ActorProxy<InstanceType<C>>;
  }
}

/** @internal */
export const definedActors: Definitions<Actor<ActorType>> = keptAcrossReloads("actors", () => new Definitions());

/**
 * Defines an actor class. Actor processes import the module, so define it at the top level.
 *
 * @param meta the module's `import.meta`, or `module` in CommonJS
 * @param name the name of the class; must be unique in the module
 * @throws InvalidArgumentError if an argument is invalid.
 * @example
 * ```ts
 * class Stopwatch {
 *   #since = Date.now();
 *   age() {
 *     return Date.now() - this.#since;
 *   }
 * }
 * const Clock = actor(import.meta, "Clock", Stopwatch);
 * ```
 */
export function actor<C extends ActorType>(
  meta: ImportMeta | { readonly filename: string } | { readonly url: string },
  name: string,
  type: C,
): Actor<C>;
/**
 * Defines an actor class with an asynchronous start: `create` replaces `new`, so the constructor may be private.
 *
 * @example
 * ```ts
 * class Greeter {
 *   greeting = "";
 *   static async load(greeting: string) {
 *     return Object.assign(new Greeter(), { greeting });
 *   }
 * }
 * const Greeting = actor(import.meta, "Greeting", Greeter, { create: Greeter.load });
 * ```
 */
export function actor<T extends object, A extends unknown[]>(
  meta: ImportMeta | { readonly filename: string } | { readonly url: string },
  name: string,
  type: NewableFunction & { readonly prototype: object },
  options: ActorDefinitionOptions<A, T>,
): Actor<Extract<new (...args: A) => T, ActorType>>;
export function actor(
  meta: ModuleMeta,
  name: string,
  given: NewableFunction,
  options?: ActorDefinitionOptions,
): Actor<ActorType> {
  const type = given as ActorType;
  const module = pathOf(meta);
  if (module === undefined || typeof name !== "string" || name === "" || typeof type !== "function") {
    throw new InvalidArgumentError(
      "an actor needs its module, a name and a class",
      {},
      `write actor(import.meta, "Name", class { … }), or pass module in CommonJS${module ? "" : `. ${bundledMetaAdvice()}`}`,
    );
  }
  checkOptions(options, "{ create: Model.load }", DEFINITION_OPTION_NAMES);
  const create = options?.create;
  if (create !== undefined && typeof create !== "function")
    throw wrongType("create", create, "a function that returns the instance, or a promise for it");
  return definedActors.add(meta, name, type, identity => new Actor(module, identity, type, create), create);
}

/** @internal Deserializes an actor definition. Encoded data refers to this function by name. */
export function sentActor(sent: string, key: string): Actor<ActorType> {
  const module = localPathOf(sent);
  const known = definedActors.find(module, key);
  if (known !== undefined) return known;
  return new Actor(
    module,
    { key },
    class {
      constructor() {
        const what = `the class of actor "${withoutFingerprints(key)}" is not defined in this process`;
        throw new InvalidArgumentError(what, {}, `import ${module} to use it here, or create an actor`);
      }
    },
  );
}

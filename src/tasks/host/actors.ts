import { checkInteger } from "../../base/arguments.ts";
import { runSteps } from "../../base/async/steps.ts";
import { attempt } from "../../base/attempt.ts";
import { InvalidArgumentError, StoreDestroyedError } from "../../base/errors.ts";
import { NO_REF, type ObjectRef, weakCopyOf } from "../../object/ref.ts";
import { coalesced, now, startInterval, type Timeout } from "../../runtime/time/clock.ts";
import { random } from "../../runtime/values/random.ts";
import { type GatedStore, gateOf, inspectorOf, maintenanceOf, refsOf } from "../../store/access.ts";
import type { Holder } from "../../store/admin/holders.ts";
import type { Store } from "../../store/store.ts";
import { freeArguments, isPending, isUnusable } from "../protocol/arguments.ts";
import { nameTakenError } from "../protocol/failure.ts";
import {
  type ActorId,
  type ActorInfo,
  type ActorRules,
  type FoundActor,
  MAX_GROUP_SIZE,
} from "../protocol/messages.ts";
import type { MethodCall } from "../protocol/task-call.ts";
import { POOL_POLL_MS, UNREACHABLE_ACTOR_POLL_MS } from "../timeouts.ts";
import type { EndedActor } from "./actor-exit.ts";
import { GroupHost } from "./actor-group.ts";
import { type ActorCondition, ActorHost, type ActorServices, type ActorSettings, refuseCall } from "./actor-host.ts";
import type { Call } from "./actor-queue.ts";
import { announceName } from "./name-use.ts";

/** Maximum nesting depth searched for objects that contain an actor's proxy. */
const MAX_DEPTH = 5;

/** How many times in a row peers must report an actor unused before it is stopped. A proxy may be in transit. */
const REQUIRED_DENIALS = 2;

/** The number of stopped actors remembered, so late calls can be told why they fail. */
const MAX_ENDED = 1000;

/** The status of a live actor, for operators. */
export interface ActorReport extends ActorInfo, ActorCondition {
  readonly isDetached: boolean;
}

/** An actor that ends with its node, unless it moves during a drain. */
export interface EndingActor extends Pick<ActorReport, "id" | "type" | "isDetached"> {
  readonly name?: string | undefined;
  /** Set once it has left this node. "unconfirmed": its owner is unreachable. */
  readonly state?: ActorCondition["state"] | "unconfirmed";
}

interface EntryOptions {
  readonly name?: string | undefined;
  /** Undoes `announceName`. */
  readonly withdrawName?: (() => void) | undefined;
  /** The client whose disconnect stops a named actor; undefined if the actor is detached. */
  readonly owner: number | undefined;
  /** A non-owning ref to the object that all proxies hold. Undefined for a named actor, which needs no proxies. */
  readonly token?: ObjectRef | undefined;
}

interface Entry extends EntryOptions {
  readonly host: ActorHost;
  group?: GroupHost;
  /** The object that kept the token alive at the last check: the token itself, or one that contains it. */
  retainer: ObjectRef | undefined;
  /** How many times in a row the other nodes have reported that they no longer use this actor. */
  denials: number;
  isAsking: boolean;
}

/** What a request says about a new actor, besides its rules. */
export type ActorCode = Pick<ActorSettings, "module" | "type" | "file" | "args" | "placement">;

/** The cluster operations that actor management needs. */
export interface OtherNodes {
  /** The nodes that hold a reference to this local object. */
  neededBy(ref: ObjectRef): readonly string[];
  /** Whether another node uses, not just caches, any of these objects. @throws (rejects) if a node doesn't reply */
  isAnyInUse(refs: readonly ObjectRef[]): Promise<boolean>;
  /** Reserves an actor name for this node. False if another node holds it. @throws (rejects) DirectoryUnavailableError */
  reserveName(name: string): Promise<boolean>;
  releaseName(name: string): Promise<void>;
}

/** An actor that is stopping. It holds its name until then, so that it never overlaps with its successor. */
interface Ending {
  readonly name: string | undefined;
  readonly host: ActorHost;
  /** Ends the wait for its calls. */
  hurry(why?: string, graceMs?: number): void;
  /** Resolves to the number of calls that did not finish in time. */
  readonly disposed: Promise<number>;
  readonly ended: Promise<void>;
}

/** Creates and tracks a host's actors, and stops those that become unreachable. */
export class Actors {
  readonly #store: GatedStore;
  readonly #services: ActorServices;
  readonly #entries = new Map<number, Entry>();
  readonly #groups = new Map<number, GroupHost>();
  /** Names that new actors are waiting for or reserving cluster-wide. */
  readonly #reservations = new Set<string>();
  /** The most recently stopped actors. */
  readonly #ended = new Map<number, EndedActor>();
  /** By actor number. The store must stay open until these actors have stopped. */
  readonly #ending = new Map<number, Ending>();
  // Start at a random number, so a proxy from an earlier host cannot reach an unrelated actor.
  #lastNumber = Math.floor(random() * 2 ** 40);
  #timer: Timeout | undefined;
  #isClosed = false;
  /** Undefined outside a cluster. */
  others: OtherNodes | undefined;

  constructor(services: ActorServices) {
    this.#store = services.store;
    this.#services = services;
  }

  get(number: number): ActorHost | undefined {
    return (this.#entries.get(number) ?? this.#ending.get(number))?.host;
  }

  groupOf(number: number): GroupHost | undefined {
    return this.#groups.get(number);
  }

  /** Includes the actors that take no more calls, but may be finishing theirs. */
  get hosts(): ActorHost[] {
    return [...this.#entries.values(), ...this.#ending.values()].map(({ host }) => host);
  }

  get groups(): GroupHost[] {
    return [...this.#groups.values()];
  }

  /** Everything that has a queue of calls. */
  get targets(): (ActorHost | GroupHost)[] {
    return [...this.hosts, ...this.groups];
  }

  withId(id: string): ActorHost | undefined {
    return this.#entries.values().find(({ host }) => host.id === id)?.host;
  }

  get reports(): ActorReport[] {
    return [...this.#entries.values()].map(({ host, owner }) => ({ ...host.report, isDetached: owner === undefined }));
  }

  /** See `TaskHost.countCalls`. */
  countCalls(owner: number | undefined, max: number, isAll: boolean): number {
    const calls = this.targets
      .values()
      .flatMap(({ queue }) =>
        isAll ? queue.state.calls.values() : queue.wantedCalls().filter(({ request }) => !request.first),
      );
    const own = calls.filter(({ request }) => owner === undefined || request.owner === owner);
    return own.take(max).reduce(count => count + 1, 0);
  }

  /** The calls that the actors have received, and not reported as finished. */
  sentCalls(): IteratorObject<Call> {
    return this.hosts.values().flatMap(({ queue }) => queue.state.calls.values().filter(call => call.state === "sent"));
  }

  /** The results of the unfinished tasks that the actors of this client have submitted. */
  subtasksOf(owner: number): ObjectRef[] {
    return this.hosts.flatMap(host => (host.owner === owner ? host.queue.subtasks() : []));
  }

  /** Whether only its handles keep some placed actor alive. They may be garbage. */
  get mayHaveDropped(): boolean {
    return this.#entries.values().some(entry => entry.token && entry.host.settings.placement && !isAwaited(entry));
  }

  /** Starts an actor. Resolves when its constructor has run. @throws (rejects) TaskError, InvalidArgumentError */
  async create(store: Store, code: ActorCode, rules: ActorRules, owner: number): Promise<ActorId> {
    const { name, restarts = 0, concurrency = 1, detached = false, size } = rules;
    if (name !== undefined && typeof name !== "string")
      throw this.#invalid("the name is not a string", "pass a string");
    checkInteger(restarts, "restarts", 0, Infinity, { store: this.#store.name });
    checkInteger(concurrency, "concurrency", 1, Infinity, { store: this.#store.name });
    if (size !== undefined) this.#checkGroup(size, rules, code);
    if (detached && name === undefined) throw this.#invalid("a detached actor needs a name", "set the name option");
    if (this.#isClosed) throw this.#invalid("the pool is closing", "create actors before closing it");
    if (name !== undefined && this.#isUsed(name)) throw nameTakenError(name, this.#store.name);
    const creator = detached ? undefined : owner;
    const hosts: ActorHost[] = [];
    let token: ObjectRef | undefined;
    let group: GroupHost | undefined;
    try {
      // Reserve the name first, so the loser of a race never runs its constructor.
      if (name !== undefined) await this.#reserve(name, creator);
      const settings = { ...code, name, restarts, concurrency, detached, usedRestarts: 0, isRestart: false };
      const sharesArgs = size !== undefined;
      const number = ++this.#lastNumber;
      // This can fail, so it comes before the actor's process is started.
      if (name === undefined) token = store.put({ actor: number });
      const withdrawName = name === undefined ? undefined : announceName(store, name);
      // Use a non-owning ref, so the host can detect when the last proxy is gone.
      const entry = { name, withdrawName, owner: creator, token: token && weakCopyOf(token) };
      while (hosts.length < (size ?? 1))
        hosts.push(
          this.#add(sharesArgs ? ++this.#lastNumber : number, { ...settings, sharesArgs }, entry, creator ?? 0),
        );
      if (sharesArgs) group = this.#addGroup(number, hosts, rules.idempotent === true);
    } finally {
      if (name !== undefined) this.#reservations.delete(name);
      void this.#release(name);
    }
    try {
      await Promise.all(hosts.map(host => host.constructed));
    } catch (error) {
      await Promise.all(hosts.map(host => this.end(host.number)));
      if (group !== undefined) this.#forgetGroup(group);
      throw error;
    }
    this.#watch();
    const id = { ...idOf(hosts[0]!), ...(token !== undefined && { token }) };
    if (group === undefined) return id;
    const actors = hosts.map(host => host.number);
    return { ...id, number: group.number, actors, concurrency: concurrency * size!, isIdempotent: group.isIdempotent };
  }

  #checkGroup(size: number, { name }: ActorRules, { placement }: ActorCode): void {
    checkInteger(size, "size", 1, MAX_GROUP_SIZE, { store: this.#store.name });
    if (name !== undefined) throw this.#invalid("a group cannot have a name", "omit it");
    const { state } = this.#services.scheduler;
    // The last actors would wait for the first ones forever. In a cluster, another node may join.
    if (placement === undefined || this.others !== undefined) return;
    const { cpus = 1, resources = {} } = placement.options;
    const amounts = Object.entries(resources).map(
      ([resource, amount]) => [resource, size * amount * (1 - 1e-9)] as const,
    );
    if (!state.canRun(placement.options) || state.canRun({ cpus: size * cpus, resources: Object.fromEntries(amounts) }))
      return;
    const what = `the pool is too small for ${size} actors that each need ${JSON.stringify({ cpus, ...resources })}`;
    throw this.#invalid(what, "use a smaller size, or give the pool more workers or resources");
  }

  #addGroup(number: number, hosts: readonly ActorHost[], isIdempotent: boolean): GroupHost {
    const group = new GroupHost(this.#services, number, hosts, isIdempotent);
    this.#groups.set(number, group);
    for (const host of hosts) {
      const entry = this.#entries.get(host.number);
      // It may have failed to start already.
      if (entry === undefined) group.remove(host);
      else entry.group = group;
    }
    return group;
  }

  #forgetGroup(group: GroupHost): void {
    if (group.actors.some(({ number }) => this.get(number)) || !this.#groups.delete(group.number)) return;
    this.#remember(group.number, group.ended!);
    freeArguments(this.#store, group.actors[0]!.settings.args);
  }

  #remember(number: number, ended: EndedActor): void {
    this.#ended.set(number, ended);
    if (this.#ended.size > MAX_ENDED) this.#ended.delete(this.#ended.keys().next().value!);
  }

  /** Starts an actor for another node, which decides when it stops. `owner` is the local client ID of its creator. */
  addGuest(settings: ActorSettings, owner: number): ActorHost {
    return this.#add(++this.#lastNumber, settings, { owner: settings.detached ? undefined : owner }, owner);
  }

  #add(number: number, settings: ActorSettings, entry: EntryOptions, client: number): ActorHost {
    const host = new ActorHost(this.#services, number, settings, client);
    host.onEnd = graceMs => void this.end(number, undefined, graceMs);
    this.#entries.set(number, { ...entry, host, retainer: entry.token, denials: 0, isAsking: false });
    this.#services.onAdd();
    host.start();
    return host;
  }

  async #reserve(name: string, owner: number | undefined): Promise<void> {
    this.#reservations.add(name);
    await this.#endingOf(name);
    if ((await this.others?.reserveName(name)) === false) throw nameTakenError(name, this.#store.name);
    if (this.#isClosed || this.#services.hasEnded(owner ?? 0))
      throw this.#invalid("the actor's creator has exited or its pool has closed", "set detached, or pass no name");
  }

  #isUsed(name: string): boolean {
    return this.#reservations.has(name) || this.named(name) !== undefined;
  }

  named(name: string): ActorHost | undefined {
    return this.#entries.values().find(entry => entry.name === name)?.host;
  }

  #endingOf(name: string): Promise<void> | undefined {
    return this.#ending.values().find(ending => ending.name === name)?.ended;
  }

  // Releases the cluster-wide reservation on an actor name, unless a new local actor has taken the name meanwhile.
  async #release(name: string | undefined): Promise<void> {
    if (name === undefined || this.#isUsed(name) || this.#endingOf(name) !== undefined) return;
    await this.others?.releaseName(name);
  }

  find(name: string): FoundActor | undefined {
    const host = this.named(name);
    return host && { ...idOf(host), details: host.details };
  }

  call(actor: number, call: MethodCall): void {
    const target = this.#entries.get(actor)?.host ?? this.#groups.get(actor);
    if (target !== undefined) {
      if (call.onReply !== undefined) this.#checkStoreLater();
      target.call(call);
      return;
    }
    const ended = this.#ended.get(actor) ?? { type: "?", why: "it has stopped, or its server has restarted", pid: 0 };
    refuseCall(this.#services, call, ended);
  }

  // Like callers that wait in the store, those that wait for a reply must not outlast the store.
  readonly #checkStoreLater = coalesced((): void => {
    const calls = this.targets.values().flatMap(({ queue }) => queue.state.calls.values());
    if (isUnusable(this.#store, NO_REF)) for (const { request } of calls) request.onReply?.();
    else if (calls.some(({ request }) => request.onReply !== undefined)) this.#checkStoreLater();
  }, POOL_POLL_MS);

  /** Cancels the call with this result. Returns false if no actor has it. */
  cancel(store: Store, result: ObjectRef): boolean {
    return this.targets.some(host => host.cancel(store, result));
  }

  /** Sends the calls for `results` before this thread blocks until `deadline`. Returns false if one cannot be sent. */
  flushBlocking(store: Store, results: readonly ObjectRef[], deadline: number): boolean {
    const hosts = this.hosts;
    const { groups } = this;
    for (const { queue } of groups) queue.flush();
    if (results.some(result => groups.some(({ queue }) => queue.find(result)))) return false;
    // Flush every queue, because a result may belong to a task that depends on an actor call.
    for (const host of hosts) {
      host.takeReplies();
      if (!host.isInline) host.queue.flush();
    }
    const isSent = ({ queue, isInline }: ActorHost, result: ObjectRef) => {
      const call = queue.find(result);
      if (call !== undefined && !isInline) queue.flushBlocking(store, call, deadline);
      return call === undefined || ((call.state === "sent" || call.state === "ended") && !isInline);
    };
    return results.every(result => hosts.every(host => isSent(host, result)));
  }

  /** Stops an actor, even if `dispose` is waiting for its calls. `why` overrides the reason reported to later calls. */
  async end(actor: number, why?: string, graceMs?: number): Promise<void> {
    this.#ending.get(actor)?.hurry(why, graceMs);
    await this.#end(actor, undefined, why, graceMs);
  }

  /**
   * Refuses further calls of an actor, and stops it once it has finished the others. Returns the number of those that
   * were still unfinished after `waitMs`, and have failed. Without `waitMs`, it is like `end`.
   *
   * @throws (rejects) TaskError if the actor's dispose method has failed
   */
  async dispose(actor: number, waitMs: number | undefined, why?: string): Promise<number> {
    const group = this.#groups.get(actor);
    if (group !== undefined) return await this.#disposeGroup(group, waitMs, why);
    const host = this.get(actor);
    if (waitMs === undefined) return await this.end(actor, why).then(() => 0);
    const count = await this.#end(actor, waitMs);
    if (count === 0 && host?.disposalError !== undefined) throw host.disposalError;
    return count;
  }

  async #disposeGroup(group: GroupHost, waitMs: number | undefined, why: string | undefined): Promise<number> {
    const deadline = now() + (waitMs ?? 0);
    const unlent = await group.close(deadline);
    const disposals = group.actors.map(({ number }) =>
      this.dispose(number, waitMs && Math.max(0, deadline - now()), why),
    );
    await Promise.allSettled(disposals);
    return (await Promise.all(disposals)).reduce((sum, count) => sum + count, unlent);
  }

  async #end(actor: number, waitMs: number | undefined, why?: string, graceMs?: number): Promise<number> {
    const entry = this.#entries.get(actor);
    if (entry === undefined) {
      const ending = this.#ending.get(actor);
      await ending?.ended;
      return (await ending?.disposed) ?? 0;
    }
    this.#entries.delete(actor);
    const { host, group } = entry;
    group?.remove(host);
    const waiting = new AbortController();
    const hurry: Ending["hurry"] = (...reason) => {
      [why, graceMs] = reason;
      waiting.abort();
    };
    const dispose = async () => {
      const left = waitMs === undefined || host.callCount === 0 ? 0 : await host.finishCalls(waitMs, waiting.signal);
      await host.dispose(why, left > 0 ? 0 : graceMs);
      return left;
    };
    const disposed = dispose();
    const exited = disposed.then(() => host.exit());
    const ended = exited.finally(() => {
      this.#ending.delete(actor);
      entry.withdrawName?.();
      if (group !== undefined) this.#forgetGroup(group);
    });
    this.#ending.set(actor, { name: entry.name, host, hurry, disposed, ended });
    this.#remember(actor, host.endedActor);
    await ended;
    await this.#release(entry.name);
    return await disposed;
  }

  /** Stops a disconnected client's named and unfinished actors. Others stay, as other clients may hold proxies to them. */
  async endAllOf(owner: number): Promise<void> {
    for (const entry of this.#entries.values()) if (entry.owner === owner) entry.host.abandon();
    await this.#endWhere(entry => entry.owner === owner && (entry.name !== undefined || entry.host.isStarting));
  }

  /** Stops all actors. `onDisposed` runs while their processes exit, and is awaited too. */
  async endAll(onDisposed: () => Promise<void>, graceMs?: number): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    const released = this.#endWhere(() => true, graceMs);
    const endings = [...this.#ending.values()];
    for (const { hurry } of endings) hurry(undefined, graceMs);
    const following = Promise.all(endings.map(({ disposed }) => disposed)).finally(onDisposed);
    await Promise.all([released, following, ...endings.map(({ ended }) => ended)]);
  }

  async #endWhere(matches: (entry: Entry) => boolean, graceMs?: number): Promise<void> {
    const matching = [...this.#entries].filter(([, entry]) => matches(entry));
    await Promise.all(matching.map(([number]) => this.end(number, undefined, graceMs)));
  }

  #watch(): void {
    const poll = () => {
      try {
        gateOf(this.#store).tryNow(store => this.#endDropped(store));
      } catch (error) {
        if (!(error instanceof StoreDestroyedError)) throw error;
      }
    };
    this.#timer ??= startInterval(poll, UNREACHABLE_ACTOR_POLL_MS).unref();
  }

  #endDropped(store: Store): void {
    // Reap dead processes first, because their refs would still keep actors alive.
    maintenanceOf(store).reap();
    for (const [number, entry] of this.#entries) {
      const { token } = entry;
      if (token === undefined || isAwaited(entry) || this.#isRetained(store, entry.retainer)) continue;
      const needed: ObjectRef[] = [];
      entry.retainer = this.#findRetainer(store, token, needed);
      const calls = entry.host.isAbandoned ? [] : [...entry.host.queue.state.calls.values()];
      if (entry.retainer !== undefined || calls.some(({ request }) => this.hasReader(store, request)))
        entry.denials = 0;
      else if (needed.length === 0) void this.end(number);
      else if (!entry.isAsking) void this.#askOthers(number, entry, needed);
    }
  }

  /** Whether an interrupted caller has passed on the result of a call. The host has one ref of its own to each. */
  hasReader(store: Store, { result, origin }: Pick<MethodCall, "result" | "origin">): boolean {
    const needed: ObjectRef[] = [];
    const isReader = ({ kind, pid, count }: Holder) => {
      if (kind === "containment") return this.#findContainer(store, result, needed, 0) || needed.length > 0;
      return kind !== "draft" && (pid === process.pid ? count > 1 : pid !== origin?.pid);
    };
    // Another node reports a call as interrupted only after this check.
    if (origin?.pid === undefined) return false;
    return isPending(store, result) && attempt(() => store.holders(result).some(isReader)) !== false;
  }

  async #askOthers(number: number, entry: Entry, needed: readonly ObjectRef[]): Promise<void> {
    entry.isAsking = true;
    const isRetained = await this.others!.isAnyInUse(needed).catch(() => true);
    entry.isAsking = false;
    entry.denials = isRetained ? 0 : entry.denials + 1;
    if (entry.denials >= REQUIRED_DENIALS && !isAwaited(entry)) await this.end(number);
  }

  /** Whether this node still uses another node's object. Refs to it from evictable objects don't count as a use. */
  isInUse(store: Store, ref: ObjectRef): boolean {
    maintenanceOf(store).reap();
    const here = refsOf(store).localRef(ref);
    const needed: ObjectRef[] = [];
    return here !== undefined && (this.#findRetainer(store, here, needed) !== undefined || needed.length > 0);
  }

  #isNeededElsewhere(ref: ObjectRef): boolean {
    return this.others !== undefined && this.others.neededBy(ref).length > 0;
  }

  /** Whether a process, a pin or a name keeps an object alive. */
  #isRetained(store: Store, ref: ObjectRef | undefined): boolean {
    const info = ref && inspectorOf(store).objectInfo(ref);
    if (info === undefined || info.state === "freed" || info.state === "gone") return false;
    // Don't count the pin held on behalf of other nodes: `#askOthers` checks whether they still use the object.
    const pins = info.pins - Number(this.#isNeededElsewhere(ref!));
    return info.state === "created" || info.name !== undefined || pins + info.leases + info.handles > 0;
  }

  /**
   * Returns the object that keeps `ref` alive: `ref` itself, or an object that contains it. Evictable objects
   * don't count. Visited objects that other nodes hold are added to `needed`.
   */
  #findRetainer(store: Store, ref: ObjectRef, needed: ObjectRef[], depth = 0): ObjectRef | undefined {
    if (this.#isRetained(store, ref) || depth === MAX_DEPTH) return ref;
    if (this.#isNeededElsewhere(ref)) needed.push(ref);
    return inspectorOf(store).objectInfo(ref)?.contained ? this.#findContainer(store, ref, needed, depth) : undefined;
  }

  #findContainer(store: Store, ref: ObjectRef, needed: ObjectRef[], depth: number): ObjectRef | undefined {
    const containers = runSteps(inspectorOf(store).containerSteps(ref));
    return containers.map(container => this.#findRetainer(store, container, needed, depth + 1)).find(Boolean);
  }

  #invalid(what: string, advice: string): InvalidArgumentError {
    return new InvalidArgumentError(what, { store: this.#store.name }, advice);
  }
}

// A pending call keeps its actor alive, even after the calling proxy is dropped, unless its caller was interrupted.
function isAwaited({ host, group }: Entry): boolean {
  const calls = (group === undefined ? [host] : [group, ...group.actors])
    .values()
    .flatMap(({ queue }) => queue.state.calls.values());
  return !host.isAbandoned && calls.some(({ request }) => !request.origin?.isInterrupted());
}

function idOf({ number, traits, settings: { concurrency, placement, detached } }: ActorHost): ActorId {
  return {
    number,
    ...(traits?.hasWith && { hasWith: true }),
    ...(traits?.members && { members: traits.members }),
    ...(concurrency > 1 && { concurrency }),
    ...(placement && { isPlaced: true }),
    ...(detached && { isDetached: true }),
  };
}

import { race } from "../../base/async/race.ts";
import { AbortedError, DirectoryUnavailableError, InvalidArgumentError, NameTakenError } from "../../base/errors.ts";
import { timeouts } from "../../base/timeouts.ts";
import { now, sleep } from "../../runtime/time/clock.ts";
import { checkObjectName } from "../../store/name.ts";
import { OWN_RELEASE } from "../../tasks/protocol/release.ts";
import { NAME_POLL_MS, SETTLING_RETRY_MS, SETTLING_TIMEOUT_MS } from "../timeouts.ts";
import type { Connection } from "./connection.ts";
import { Connector, type DirectoryAddress } from "./connector.ts";
import { actorField, Entries, type NameHistory, objectField, type PublishedName, readField } from "./entries.ts";
import { Members, type MembershipEvent } from "./members.ts";
import { type ClusterNode, checkNode, readNode } from "./node.ts";
import { Publications } from "./publications.ts";
import { type ContactEvent, foreignNodeError, Registration } from "./registration.ts";
import { HOLDERS, LOOK_UP, PUBLISH, RIVAL } from "./scripts.ts";

/** Number of names whose last version a node remembers having read. */
const MAX_READ_VERSIONS = 10_000;

export interface DirectoryOptions extends DirectoryAddress {
  /** Cluster name. All keys have the prefix `plasmid:NAME:SHARING:`, with this release's sharing number. */
  readonly cluster: string;
  /** This node's own record, as it is published in the directory. */
  readonly node: ClusterNode;
  /** The longest pause of this node that does not count as its death, in milliseconds. */
  readonly timeoutMs?: number | undefined;
  /** The `publishedNames` of the node's previous server. Without them, those in the directory are taken over. */
  readonly names?: readonly PublishedName[] | undefined;
  /** The `nameHistory` of that server. */
  readonly history?: NameHistory | undefined;
  readonly onMembership?: ((event: MembershipEvent) => void) | undefined;
  readonly onContact?: ((event: ContactEvent) => void) | undefined;
  /** Called when another node takes a name from this node, by using `replace` or while this node was unreachable. */
  readonly onNameLost?: ((name: string) => void) | undefined;
  /** Called when another node has reserved one of this node's actor names while this node was unreachable. */
  readonly onActorLost?: ((name: string) => void) | undefined;
}

export interface CloseOptions {
  /** Keeps the node listed as "restarting", with its published names, for this many milliseconds. Default 0. */
  readonly restartGraceMs?: number | undefined;
}

class SettlingError extends DirectoryUnavailableError {
  constructor() {
    super(
      "the directory has lost its data, and a node that may hold the name has not written its names again",
      {},
      "Try again when that node is back or counts as dead.",
    );
  }
}

/** `root` is the same for all sharing numbers, so that one ACL rule covers them. @throws InvalidArgumentError */
function prefixesOf(cluster: string): { root: string; prefix: string } {
  if (!/^[\w.-]{1,64}$/.test(cluster)) {
    throw new InvalidArgumentError(
      `the name of the cluster, ${JSON.stringify(cluster)}, is not valid`,
      {},
      "Use letters, digits, dots and dashes.",
    );
  }
  const root = `plasmid:${cluster}:`;
  return { root, prefix: `${root}${OWN_RELEASE.sharing}:` };
}

/**
 * The cluster directory: a Redis or Valkey server that lists nodes, cluster-wide names and copies of objects. The nodes
 * can rebuild everything in it.
 */
export class Directory {
  /** The prefix of all keys and Pub/Sub topics of this cluster. */
  readonly prefix: string;
  readonly #connector: Connector;
  readonly #members: Members;
  readonly #entries: Entries;
  readonly #registration: Registration;
  readonly #publications: Publications;
  /** Least recently read first. */
  readonly #readVersions = new Map<string, number>();

  private constructor({ url, tls, resolve, cluster, node, onNameLost, onActorLost, ...options }: DirectoryOptions) {
    const { root, prefix } = prefixesOf(cluster);
    this.prefix = prefix;
    this.#connector = new Connector({ url, tls, resolve }, root);
    // Listeners run in a microtask, so that an error in one does not fail the renewal.
    this.#members = new Members(node.id, event => queueMicrotask(() => options.onMembership?.(event)));
    this.#entries = new Entries(options.names, options.history, field => {
      const { name, isActor } = readField(field);
      (isActor ? onActorLost : onNameLost)?.(name);
    });
    this.#registration = new Registration(this.#connector, {
      prefix,
      node: checkNode(node),
      timeoutMs: Math.ceil(options.timeoutMs ?? timeouts.nodeLifeMs),
      members: this.#members,
      entries: this.#entries,
      onContact: event => queueMicrotask(() => options.onContact?.(event)),
    });
    this.#publications = new Publications(this.#connector, `${prefix}published`);
  }

  /**
   * Checks, without writing anything, that no node with another sharing number keeps a node at `address` from joining.
   *
   * @throws (rejects) as `connect`
   */
  static async checkSharing(directory: DirectoryAddress, cluster: string, address: string): Promise<void> {
    const { root, prefix } = prefixesOf(cluster);
    const connection = await new Connector(directory, root).open();
    try {
      const rival = await connection.run(RIVAL, [`${prefix}nodes`], [prefix, "", "", "[]", address]);
      if (rival !== null) throw foreignNodeError(...(rival as [number, string]));
    } finally {
      connection.close();
    }
  }

  /**
   * Joins the cluster.
   *
   * @throws (rejects) DirectoryUnavailableError with the cause, after 2 s if the server is silent; VersionError
   * while nodes with another sharing number are live; InvalidArgumentError.
   */
  static async connect(options: DirectoryOptions): Promise<Directory> {
    const directory = new Directory(options);
    await directory.#registration.start();
    // A restarting node whose successor has a new store will never return, so nobody should wait for it.
    const { address, place } = options.node;
    for (const other of directory.nodes()) {
      const isSamePlace = other.address === address || (place !== undefined && other.place === place);
      if (other.state === "restarting" && isSamePlace) await directory.#registration.dismiss(other);
    }
    return directory;
  }

  /**
   * Opens another connection to the current primary, which the caller must close. It ends on a failure or a failover;
   * the caller then opens a new one.
   *
   * @throws (rejects) DirectoryUnavailableError
   */
  openConnection(): Promise<Connection> {
    return this.#connector.open();
  }

  /** Whether the directory is reachable and this node is registered in it. */
  get isAvailable(): boolean {
    return this.#registration.isAvailable;
  }

  /** See `Registration`. */
  get foundEmpty(): boolean {
    return this.#registration.foundEmpty;
  }

  /** Monotonic time since which the directory has been continuously reachable. */
  get steadySince(): number {
    return this.#registration.steadySince;
  }

  /** Monotonic time at which the directory became reachable, or else of its last reply. */
  get contactChangedAt(): number {
    return this.#registration.contactChangedAt;
  }

  /** The longest pause of this node that does not count as its death, in milliseconds. */
  get timeoutMs(): number {
    return this.#registration.timeoutMs;
  }

  /** The node timeout of a node, or that of this node if the directory does not list it. */
  timeoutOf(id: string): number {
    return this.#members.timeoutOf(id) ?? this.timeoutMs;
  }

  /** The live nodes, this one first. No node is considered dead while the directory is unreachable. */
  nodes(): ClusterNode[] {
    return [this.#registration.node, ...this.#members.all];
  }

  /** Whether `nodes()` was refreshed at or after the monotonic `time`. If not, triggers a refresh. */
  isListedSince(time: number): boolean {
    return this.#registration.isListedSince(time);
  }

  /** The record of a live node, which may be this one. */
  node(id: string): ClusterNode | undefined {
    return id === this.#registration.node.id ? this.#registration.node : this.#members.get(id);
  }

  /** Right after `connect`: the names, with their refs, taken over from the previous server of this node's store. */
  get adoptedNames(): ReadonlyMap<string, string> {
    return new Map(this.publishedNames.map(({ name, ref }) => [name, ref]));
  }

  /** The names of objects that this node holds. */
  get publishedNames(): PublishedName[] {
    return this.#entries.objectNames;
  }

  get nameHistory(): NameHistory {
    const { withdrawn, unsettled } = this.#entries;
    return { withdrawn, version: this.#registration.version, unsettled };
  }

  /** Updates this node's record. A change of `state` or `tasks` is published at once, others with a later renewal. */
  update(changes: Partial<Omit<ClusterNode, "id" | "epoch" | "release">>): void {
    this.#registration.update(checkNode({ ...this.#registration.node, ...changes }));
  }

  /**
   * Publishes a cluster-wide name, and returns whether it is new. If several nodes race, exactly one wins.
   *
   * @throws (rejects) NameTakenError if the name is bound to another ref and `replace` is not set;
   * DirectoryUnavailableError.
   */
  async publish(name: string, ref: string, { replace = false } = {}): Promise<boolean> {
    return await this.#bind(objectField(checkObjectName(name)), name, ref, replace);
  }

  /**
   * Reserves an actor name for this node. Returns false if another node holds it; in a race, exactly one wins.
   *
   * @throws (rejects) DirectoryUnavailableError
   */
  async reserveActor(name: string): Promise<boolean> {
    try {
      await this.#bind(actorField(name), name, this.#registration.node.id, false);
      return true;
    } catch (error) {
      if (error instanceof NameTakenError) return false;
      throw error;
    }
  }

  /** Releases an actor name of this node. During a directory outage, the write is deferred. */
  async releaseActor(name: string): Promise<void> {
    if (this.#entries.unpublish(actorField(name))) await this.#registration.settle();
  }

  /** Returns the live node that has reserved an actor name. @throws (rejects) DirectoryUnavailableError */
  nodeOfActor(name: string): Promise<string | undefined> {
    return this.#read(actorField(name));
  }

  /** Returns whether the name is new. */
  async #bind(field: string, name: string, value: string, replace: boolean): Promise<boolean> {
    let isNew = false;
    await this.#entries.publish(field, value, async () => {
      const reply = await this.#settled(() => this.#registration.run(PUBLISH, [field, value, replace ? "1" : "0"]));
      const [version, holder] = reply as [number, string?];
      if (version === 0)
        throw new NameTakenError(`node ${holder} has published the name`, { object: JSON.stringify(name) });
      isNew = holder === undefined;
      return version;
    });
    return isNew;
  }

  /** Removes a name, or returns false if this node has not published it. During an outage, the write is deferred. */
  async unpublish(name: string): Promise<boolean> {
    const wasHere = this.#entries.unpublish(objectField(name));
    await this.#registration.settle();
    return wasHere;
  }

  /** Returns the ref string that a live node has published under `name`. @throws (rejects) DirectoryUnavailableError */
  async lookUp(name: string): Promise<string | undefined> {
    return await this.#read(objectField(checkObjectName(name)));
  }

  async #read(field: string): Promise<string | undefined> {
    const reply = await this.#settled(async () => {
      const found = await this.#registration.run(LOOK_UP, [field]);
      return Array.isArray(found) && !this.#acceptVersion(field, found[1]) ? "SETTLING" : found;
    });
    return reply === null ? undefined : (reply as [string])[0];
  }

  /** Rejects a version older than one already read, until the newer binding's node has had time to reconnect. */
  #acceptVersion(field: string, version: number): boolean {
    const versions = this.#readVersions;
    if (version < (versions.get(field) ?? 0) && now() - this.steadySince < SETTLING_TIMEOUT_MS) return false;
    versions.delete(field);
    versions.set(field, version);
    if (versions.size > MAX_READ_VERSIONS) versions.delete(versions.keys().next().value!);
    return true;
  }

  /**
   * Waits until a name is published and returns its ref string. Survives a brief directory outage. Given the `known` ref
   * string, waits until the name has another one, or has none.
   *
   * @throws (rejects) AbortedError; DirectoryUnavailableError.
   */
  async waitFor(name: string, signal?: AbortSignal, known?: string): Promise<string | undefined> {
    for (;;) {
      if (signal?.aborted) throw new AbortedError("the wait was aborted by its signal", { cause: signal.reason });
      const { promise, resolve } = Promise.withResolvers<void>();
      const forget = this.#publications.watch(objectField(name), () => resolve());
      try {
        const ref = await this.lookUp(name).catch(error =>
          error instanceof SettlingError ? known : Promise.reject(error),
        );
        // Readers drop the value of a name that is gone, so give a slow node time to publish it again after an outage.
        const mayReturn = this.#registration.hasRegisteredAgain && now() - this.steadySince < SETTLING_TIMEOUT_MS;
        if (ref !== known && (ref !== undefined || !mayReturn)) return ref;
        await race(promise, { timeoutMs: NAME_POLL_MS, signal, onAbort: () => {} });
      } finally {
        forget();
      }
    }
  }

  /** Records that this node has copies of these objects. The directory is updated in the background. */
  addCopies(ids: Iterable<string>): void {
    this.#entries.setCopies(ids, true);
    void this.#registration.settle();
  }

  dropCopies(ids: Iterable<string>): void {
    this.#entries.setCopies(ids, false);
    void this.#registration.settle();
  }

  /** Returns the live nodes that hold a copy of the object. @throws (rejects) DirectoryUnavailableError */
  async holders(id: string): Promise<ClusterNode[]> {
    const records = (await this.#registration.run(HOLDERS, [id])) as string[];
    return records.map(readNode).filter(node => node !== undefined);
  }

  /** Leaves the cluster, removing all of this node's names and copies from the directory, unless it is restarting. */
  async close({ restartGraceMs = 0 }: CloseOptions = {}): Promise<void> {
    this.#publications.close();
    await this.#registration.close(restartGraceMs);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** Runs `call`, and retries it while nodes are still rewriting data that the directory has lost. */
  async #settled(call: () => Promise<unknown>): Promise<unknown> {
    for (const end = now() + SETTLING_TIMEOUT_MS; ;) {
      const reply = await call();
      if (reply !== "SETTLING") return reply;
      if (now() > end) throw new SettlingError();
      await sleep(SETTLING_RETRY_MS);
    }
  }
}

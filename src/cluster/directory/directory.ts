import { sleep } from "../../base/clock.ts";
import { AbortedError, InvalidArgumentError, NameTakenError } from "../../base/errors.ts";
import { race } from "../../base/race.ts";
import { checkObjectName } from "../../store/name.ts";
import { NAME_POLL_MS, SETTLING_RETRY_MS } from "../timeouts.ts";
import type { DirectoryAddress } from "./connection.ts";
import { actorField, Entries, objectField, readField } from "./entries.ts";
import { LIFE_MS, type MemberEvents, Members } from "./members.ts";
import { type ClusterNode, checkNode, readNode } from "./node.ts";
import { Publications } from "./publications.ts";
import { Registration } from "./registration.ts";
import { HOLDERS, LOOK_UP, PUBLISH } from "./scripts.ts";

export interface DirectoryOptions extends DirectoryAddress, MemberEvents {
  /** Cluster name. All keys have the prefix `plasmid:NAME:`. */
  readonly cluster: string;
  /** This node's own record, as it is published in the directory. */
  readonly node: ClusterNode;
  /** Called when another node takes a name from this node, by using `replace` or while this node was unreachable. */
  readonly onNameLost?: ((name: string) => void) | undefined;
  /** Called when another node has claimed one of this node's actor names while this node was unreachable. */
  readonly onActorLost?: ((name: string) => void) | undefined;
}

/**
 * The cluster directory: a Redis or Valkey server that lists nodes, cluster-wide names and copies of objects. The nodes
 * can rebuild everything in it.
 */
export class Directory {
  readonly #members: Members;
  readonly #entries: Entries;
  readonly #registration: Registration;
  readonly #publications: Publications;

  private constructor({ url, tls, cluster, node, onNameLost, onActorLost, ...events }: DirectoryOptions) {
    if (!/^[\w.-]{1,64}$/.test(cluster)) {
      throw new InvalidArgumentError(
        `the name of the cluster, ${JSON.stringify(cluster)}, is not valid`,
        {},
        "Use letters, digits, dots and dashes.",
      );
    }
    const prefix = `plasmid:${cluster}:`;
    this.#members = new Members(events);
    this.#entries = new Entries(field => {
      const { name, isActor } = readField(field);
      (isActor ? onActorLost : onNameLost)?.(name);
    });
    this.#registration = new Registration({ url, tls }, prefix, checkNode(node), this.#members, this.#entries);
    this.#publications = new Publications({ url, tls }, `${prefix}published`);
  }

  /**
   * Joins the cluster.
   *
   * @throws (rejects) DirectoryUnavailableError after 2 s at most; InvalidArgumentError.
   */
  static async connect(options: DirectoryOptions): Promise<Directory> {
    const directory = new Directory(options);
    await directory.#registration.start();
    return directory;
  }

  /** Whether the directory is reachable and this node is registered in it. */
  get isAvailable(): boolean {
    return this.#registration.isAvailable;
  }

  /** Monotonic time since which the directory has been continuously reachable. */
  get steadySince(): number {
    return this.#members.steadySince;
  }

  /** The live nodes, this one first. No node is considered dead while the directory is unreachable. */
  nodes(): ClusterNode[] {
    return [this.#registration.node, ...this.#members.all];
  }

  /** Whether `nodes()` was refreshed at or after the monotonic `time`. If not, triggers a refresh. */
  isListedSince(time: number): boolean {
    return this.#registration.isListedSince(time);
  }

  /** Updates this node's record. The change is published within a second. */
  update(changes: Partial<Pick<ClusterNode, "name" | "address" | "capacity" | "used">>): void {
    this.#registration.node = checkNode({ ...this.#registration.node, ...changes });
  }

  /**
   * Publishes a cluster-wide name. If several nodes race, exactly one wins.
   *
   * @throws (rejects) NameTakenError if the name is bound to another ref and `replace` is not set;
   * DirectoryUnavailableError.
   */
  async publish(name: string, ref: string, { replace = false } = {}): Promise<void> {
    await this.#claim(objectField(checkObjectName(name)), name, ref, replace);
  }

  /**
   * Claims an actor name for this node. Returns false if another node holds it; in a race, exactly one wins.
   *
   * @throws (rejects) DirectoryUnavailableError
   */
  async claimActor(name: string): Promise<boolean> {
    try {
      await this.#claim(actorField(name), name, this.#registration.node.id, false);
      return true;
    } catch (error) {
      if (error instanceof NameTakenError) return false;
      throw error;
    }
  }

  /** Releases this node's claim on an actor name. During a directory outage, the write is deferred. */
  async releaseActor(name: string): Promise<void> {
    if (this.#entries.unpublish(actorField(name))) await this.#registration.settle();
  }

  /** Returns the live node that has claimed an actor name. @throws (rejects) DirectoryUnavailableError */
  nodeOfActor(name: string): Promise<string | undefined> {
    return this.#read(actorField(name));
  }

  async #claim(field: string, name: string, value: string, replace: boolean): Promise<void> {
    await this.#entries.publish(field, value, async () => {
      const reply = await this.#settled(() =>
        this.#registration.run(PUBLISH, [field, value, String(LIFE_MS), replace ? "1" : "0"]),
      );
      if (typeof reply === "number") return reply;
      const [holder] = reply as [string, string];
      throw new NameTakenError(`node ${holder} has published the name`, { object: JSON.stringify(name) });
    });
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
    const reply = await this.#settled(() => this.#registration.run(LOOK_UP, [field]));
    return reply === null ? undefined : (reply as [string])[0];
  }

  /**
   * Waits until a name is published and returns its ref string. Survives a brief directory outage.
   *
   * @throws (rejects) AbortedError; DirectoryUnavailableError.
   */
  async waitFor(name: string, signal?: AbortSignal): Promise<string> {
    for (;;) {
      if (signal?.aborted) throw new AbortedError("the wait was aborted by its signal", { cause: signal.reason });
      const { promise, resolve } = Promise.withResolvers<void>();
      const forget = this.#publications.watch(objectField(name), () => resolve());
      try {
        const ref = await this.lookUp(name);
        if (ref !== undefined) return ref;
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

  /** Leaves the cluster, removing all of this node's names and copies from the directory. */
  async close(): Promise<void> {
    this.#publications.close();
    await this.#registration.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** Runs `call`, and retries it while nodes are still rewriting data that the directory has lost. */
  async #settled(call: () => Promise<unknown>): Promise<unknown> {
    for (;;) {
      const reply = await call();
      if (reply !== "SETTLING") return reply;
      await sleep(SETTLING_RETRY_MS);
    }
  }
}

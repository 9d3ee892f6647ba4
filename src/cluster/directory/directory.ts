import { sleep } from "../../base/clock.ts";
import { AbortedError, InvalidArgumentError, NameTakenError } from "../../base/errors.ts";
import { race } from "../../base/race.ts";
import { checkObjectName } from "../../store/name.ts";
import { NAME_POLL_MS, SETTLING_RETRY_MS } from "../timeouts.ts";
import type { DirectoryAddress } from "./connection.ts";
import { Entries } from "./entries.ts";
import { actorField, objectField, readField } from "./fields.ts";
import { LIFE_MS, type MemberEvents, Members } from "./members.ts";
import { type ClusterNode, checkNode, readNode } from "./node.ts";
import { Publications } from "./publications.ts";
import { Registration } from "./registration.ts";
import { HOLDERS, LOOK_UP, PUBLISH } from "./scripts.ts";

export interface DirectoryOptions extends DirectoryAddress, MemberEvents {
  /** The name of the cluster, which is in the prefix of all keys: `plasmid:NAME:`. */
  readonly cluster: string;
  /** This node. */
  readonly node: ClusterNode;
  /** Another node has published a name of this one with `replace`, or while this one was out of reach. */
  readonly onNameLost?: ((name: string) => void) | undefined;
  /** Another node has claimed the name of an actor of this one, while this one was out of reach. */
  readonly onActorLost?: ((name: string) => void) | undefined;
}

/**
 * The directory of a cluster: its nodes, the names that hold in all of it, and the copies of objects. It is a Redis or Valkey server, and
 * holds nothing that its nodes cannot write again.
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

  /** Whether the directory replied to the last renewal. */
  get isAvailable(): boolean {
    return this.#registration.isAvailable;
  }

  /** Since when the directory has answered without a gap, by the monotonic clock. */
  get steadySince(): number {
    return this.#members.steadySince;
  }

  /** The living nodes, this one first. Nobody counts as dead while the directory is out of reach. */
  nodes(): ClusterNode[] {
    return [this.#registration.node, ...this.#members.all];
  }

  /** Whether `nodes` is from that time or later, by the monotonic clock. If not, a new list is asked for. */
  isListedSince(time: number): boolean {
    return this.#registration.isListedSince(time);
  }

  /** Changes what the others see of this node, within a second. */
  update(changes: Partial<Pick<ClusterNode, "name" | "address" | "capacity" | "used">>): void {
    this.#registration.node = checkNode({ ...this.#registration.node, ...changes });
  }

  /**
   * Publishes a name in the whole cluster. If several nodes try, one wins.
   *
   * @throws (rejects) NameTakenError if another ref has the name, and `replace` is not set; DirectoryUnavailableError.
   */
  async publish(name: string, ref: string, { replace = false } = {}): Promise<void> {
    await this.#claim(objectField(checkObjectName(name)), name, ref, replace);
  }

  /**
   * Claims the name of an actor for this node. If several nodes try, one wins. Returns false if another node has it.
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

  /** Ends the claim of this node. The directory forgets it at once, or when it is back. */
  async releaseActor(name: string): Promise<void> {
    if (this.#entries.unpublish(actorField(name))) await this.#registration.settle();
  }

  /** Returns the living node that has claimed the name of an actor. @throws (rejects) DirectoryUnavailableError */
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

  /** Ends a name of this node. Returns false if this node has not published it. The directory forgets the name at once, or when it is back. */
  async unpublish(name: string): Promise<boolean> {
    const wasHere = this.#entries.unpublish(objectField(name));
    await this.#registration.settle();
    return wasHere;
  }

  /** Returns the text of the ref that a living node has published under the name. @throws (rejects) DirectoryUnavailableError */
  async lookUp(name: string): Promise<string | undefined> {
    return await this.#read(objectField(checkObjectName(name)));
  }

  async #read(field: string): Promise<string | undefined> {
    const reply = await this.#settled(() => this.#registration.run(LOOK_UP, [field]));
    return reply === null ? undefined : (reply as [string])[0];
  }

  /**
   * Waits until a name is published, and returns the text of its ref. The wait survives a short failure of the directory.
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

  /** Notes that this node has copies of these objects. The directory learns it soon, and again whenever it was empty. */
  addCopies(ids: Iterable<string>): void {
    this.#entries.setCopies(ids, true);
    void this.#registration.settle();
  }

  dropCopies(ids: Iterable<string>): void {
    this.#entries.setCopies(ids, false);
    void this.#registration.settle();
  }

  /** Returns the living nodes that have a copy of the object. @throws (rejects) DirectoryUnavailableError */
  async holders(id: string): Promise<ClusterNode[]> {
    const records = (await this.#registration.run(HOLDERS, [id])) as string[];
    return records.map(readNode).filter(node => node !== undefined);
  }

  /** Leaves the cluster, with all names and copies of this node. */
  async close(): Promise<void> {
    this.#publications.close();
    await this.#registration.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** Repeats a call until all nodes had time to write again what the directory had lost. */
  async #settled(call: () => Promise<unknown>): Promise<unknown> {
    for (;;) {
      const reply = await call();
      if (reply !== "SETTLING") return reply;
      await sleep(SETTLING_RETRY_MS);
    }
  }
}

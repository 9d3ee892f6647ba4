import { now, sleep } from "../../base/clock.ts";
import { DirectoryUnavailableError, NodeUnavailableError } from "../../base/errors.ts";
import { race } from "../../base/race.ts";
import {
  DIRECTORY_REPLY_TIMEOUT_MS,
  DIRECTORY_RETRY_MS,
  DIRECTORY_SETTLE_MS,
  LEAVE_TIMEOUT_MS,
  MIN_RENEWAL_INTERVAL_MS,
} from "../timeouts.ts";
import { Connection, type DirectoryAddress, type Script } from "./connection.ts";
import type { Entries } from "./entries.ts";
import { LIFE_MS, type Members, RENEWAL_MS } from "./members.ts";
import { type ClusterNode, readNode, writeNode } from "./node.ts";
import { LEAVE, REGISTER, RENEW } from "./scripts.ts";

/** Maintains this node's directory entry: connects, registers, renews, and rewrites it after data loss. */
export class Registration {
  readonly #address: DirectoryAddress;
  readonly #prefix: string;
  readonly #members: Members;
  readonly #entries: Entries;
  /** This node's record. A change is published with the next renewal. */
  node: ClusterNode;
  #connection: Connection | undefined;
  /** Incremented on each registration, so that delayed commands from an earlier one have no effect. */
  #session = 0;
  /** Lets callers wait until this node is registered. Undefined if it already is. */
  #registered: PromiseWithResolvers<void> | undefined = Promise.withResolvers<void>();
  /** Monotonic time of the directory's last reply. */
  #repliedAt = now();
  /** When the current node list was requested. */
  #listedAt = Number.NEGATIVE_INFINITY;
  /** Number of names that the directory's last reply reported as taken over by other nodes. */
  #lostNames = 0;
  /** The last `origin` and `version` read from Redis. A lower version later means Redis restarted from old data. */
  #origin = "";
  #version = 0;
  /** Set, with the reason, once this node has left the cluster. */
  #closeReason: Error | undefined;
  /** The most recent failure, thrown to callers that time out. */
  #failure: Error | undefined;
  /** Resolves when the last queued write to the directory has finished. Writes run one at a time. */
  #settled = Promise.resolve();
  #wake = () => {};

  constructor(address: DirectoryAddress, prefix: string, node: ClusterNode, members: Members, entries: Entries) {
    this.#address = address;
    this.#prefix = prefix;
    this.node = node;
    this.#members = members;
    this.#entries = entries;
  }

  get isAvailable(): boolean {
    return this.#registered === undefined && this.#connection?.isOpen === true;
  }

  /** Registers the node. @throws DirectoryUnavailableError */
  async start(): Promise<void> {
    try {
      await this.#refresh();
    } catch (error) {
      this.#closeReason = error as Error;
      this.#connection?.close();
      throw error;
    }
    void this.#renewLoop();
  }

  /**
   * Runs a script, retrying through a brief outage for up to 2 s after the directory's last reply.
   *
   * @throws DirectoryUnavailableError; NodeUnavailableError if this node's server was restarted elsewhere
   */
  async run(script: Script, args: readonly string[]): Promise<unknown> {
    const start = now();
    for (;;) {
      if (this.#closeReason !== undefined) throw this.#closeReason;
      const left = (this.isAvailable ? start : this.#repliedAt) + DIRECTORY_REPLY_TIMEOUT_MS - now();
      if (left <= 0) throw this.#failure ?? new DirectoryUnavailableError("the directory cannot be reached");
      if (!this.isAvailable) {
        await race(this.#registered?.promise ?? sleep(1), { timeoutMs: left });
        continue;
      }
      const connection = this.#connection!;
      const session = this.#session;
      try {
        const reply = await this.#send(script, args, left);
        if (reply !== "STALE") return reply;
        if (session === this.#session) this.#unregister();
      } catch (error) {
        if (connection.isOpen) throw error;
      }
    }
  }

  /** Whether the node list was requested at or after `time`. If not, triggers an early renewal. */
  isListedSince(time: number): boolean {
    if (this.#listedAt >= time) return true;
    if (this.isAvailable && now() - this.#listedAt > MIN_RENEWAL_INTERVAL_MS) this.#wake();
    return false;
  }

  /** Writes pending changes. If that fails, the next renewal retries. */
  settle(): Promise<void> {
    this.#settled = this.#settled.then(async () => {
      if (this.isAvailable) await this.#write().catch(() => {});
    });
    return this.#settled;
  }

  async close(): Promise<void> {
    if (this.#closeReason !== undefined) return;
    this.#closeReason = new DirectoryUnavailableError("the connection to the directory was closed in this process");
    if (this.#connection?.isOpen) await this.#send(LEAVE, [], LEAVE_TIMEOUT_MS).catch(() => {});
    this.#connection?.close();
    this.#wake();
  }

  async #send(script: Script, args: readonly string[], timeoutMs?: number): Promise<unknown> {
    const fence = `${this.node.epoch}/${this.#session}`;
    const own = [this.#prefix, this.node.id, fence];
    const reply = await this.#connection!.run(script, [`${this.#prefix}nodes`], [...own, ...args], timeoutMs);
    // A numeric reply is the directory's change counter. Remember the highest value seen.
    if (typeof reply === "number") this.#version = Math.max(this.#version, reply);
    return reply;
  }

  /** Renews the entry every second, until the node leaves the cluster. */
  async #renewLoop(): Promise<void> {
    let waitMs = RENEWAL_MS;
    while (this.#closeReason === undefined) {
      await this.#pause(this.isAvailable ? waitMs : Math.min(waitMs, DIRECTORY_RETRY_MS));
      if (this.#closeReason !== undefined) break;
      const start = now();
      try {
        await this.#refresh();
        waitMs = Math.max(0, start + RENEWAL_MS - now());
      } catch (error) {
        this.#failure = error as Error;
        this.#connection?.close();
        this.#unregister();
        waitMs = DIRECTORY_RETRY_MS;
      }
    }
  }

  async #pause(ms: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#wake = resolve;
    await race(promise, { timeoutMs: ms });
  }

  #unregister(): void {
    this.#registered ??= Promise.withResolvers<void>();
    this.#wake();
  }

  async #refresh(): Promise<void> {
    const start = now();
    if (!this.#connection?.isOpen) {
      const connection = await Connection.open(this.#address);
      this.#connection = connection;
      this.#registered ??= Promise.withResolvers<void>();
      void connection.ended.then(() => this.#connection === connection && this.#unregister());
    }
    let reply: unknown = "STALE";
    while (reply === "STALE") {
      if (this.#registered !== undefined) await this.#register();
      reply = await this.#send(RENEW, [writeNode(this.node), String(LIFE_MS), String(this.#lostNames)]);
      if (reply === "STALE") this.#registered ??= Promise.withResolvers<void>();
    }
    const [records, lost, origin, version] = reply as [string[], string[], string, number];
    this.#origin = origin;
    this.#version = version;
    this.#repliedAt = now();
    this.#lostNames = lost.length;
    await this.#entries.lose(lost);
    const others = records.map(readNode).filter(node => node !== undefined && node.id !== this.node.id);
    this.#members.update(others as ClusterNode[], this.#repliedAt);
    this.#listedAt = start;
    void this.settle();
  }

  /** Creates this node's entry and rewrites its fields, which may have been lost or changed by a delayed command. */
  async #register(): Promise<void> {
    // The node may have left the cluster while connecting.
    if (this.#closeReason !== undefined) throw this.#closeReason;
    const first = this.#session === 0 ? "1" : "0";
    this.#session++;
    const limits = [String(LIFE_MS), String(DIRECTORY_SETTLE_MS)];
    const seen = [this.#origin, String(this.#version)];
    const lost = await this.#send(REGISTER, [writeNode(this.node), ...limits, first, ...seen]);
    if (lost === "REPLACED") {
      this.#closeReason = new NodeUnavailableError(`another server of node ${this.node.id} has joined the cluster`);
      throw this.#closeReason;
    }
    this.#members.interrupted();
    this.#lostNames = (lost as string[]).length;
    await this.#entries.lose(lost as string[]);
    this.#entries.markAllDirty();
    await this.#write();
    this.#repliedAt = now();
    this.#registered?.resolve();
    this.#registered = undefined;
    if (first === "0") this.#members.returned();
  }

  /** Writes pending changes to the directory. Uses `#send`, because `run` retries and could resend outdated state. */
  #write(): Promise<void> {
    return this.#entries.settle(async (script, args) => {
      const reply = await this.#send(script, args);
      if (reply !== "STALE") return reply;
      this.#unregister();
      throw new DirectoryUnavailableError("the directory has lost its data");
    });
  }
}

import { race } from "../../base/async/race.ts";
import { DirectoryUnavailableError, NodeUnavailableError, VersionError } from "../../base/errors.ts";
import { now, sleep } from "../../runtime/time/clock.ts";
import { describeMismatch } from "../../tasks/protocol/release.ts";
import {
  DIRECTORY_OUTAGE_MS,
  DIRECTORY_REPLY_TIMEOUT_MS,
  DIRECTORY_RETRY_MS,
  KEY_SPARE_MS,
  LEAVE_TIMEOUT_MS,
  MIN_RENEWAL_INTERVAL_MS,
  renewalIntervalMs,
} from "../timeouts.ts";
import { ClusterClock, initialTime } from "./cluster-clock.ts";
import type { Connection, Script } from "./connection.ts";
import type { Connector } from "./connector.ts";
import type { Entries, Send } from "./entries.ts";
import type { Members } from "./members.ts";
import { type ClusterNode, writeNode } from "./node.ts";
import { type Head, type Report, readReport } from "./report.ts";
import { ADD, BATCH, LEAVE, PUBLISH, PURGE, REGISTER, RENEW, RESTORE } from "./scripts.ts";

/** Limits the non-urgent record changes of the whole cluster per renewal interval, because every node reads each. */
const ROUTINE_CHANGES = 10;

/** How many times in a row a node registers, only to find its entry gone, before it reports a failure. */
const MAX_REGISTRATIONS = 3;

/** A change in this node's contact with the directory. */
export type ContactEvent =
  | { readonly type: "unreachable"; readonly cause: Error }
  | { readonly type: "reachable" }
  /** The other nodes have counted this one as dead. */
  | { readonly type: "expelled" }
  /** This node has registered again and rewritten its entries. */
  | { readonly type: "returned" };

export interface RegistrationOptions {
  readonly prefix: string;
  readonly node: ClusterNode;
  readonly timeoutMs: number;
  readonly members: Members;
  readonly entries: Entries;
  readonly onContact: (event: ContactEvent) => void;
}

function evictionError(): DirectoryUnavailableError {
  return new DirectoryUnavailableError(
    "the directory loses this cluster's keys as soon as they are written",
    {},
    "If it is full, raise its maxmemory or set its maxmemory-policy to noeviction.",
  );
}

/** The refusal to join, for the reply of `foreign_members` in foreign.lua. */
export function foreignNodeError(sharing: number, record: string): VersionError {
  const { name, address, release } = JSON.parse(record) as ClusterNode;
  return new VersionError(
    `cannot join the cluster: ${describeMismatch(`node ${name} at ${address}`, { sharing, release }, "this node")}`,
    {},
    "Stop all nodes of that release first, or choose another --cluster-name. A node that was killed counts as running until its --node-timeout has passed.",
  );
}

/** Maintains this node's directory entry: connects, registers, renews, and rewrites it after data loss. */
export class Registration {
  readonly #connector: Connector;
  readonly #prefix: string;
  readonly #members: Members;
  readonly #entries: Entries;
  readonly #onContact: (event: ContactEvent) => void;
  readonly #renewalMs: number;
  /** How long this node may be silent. */
  readonly timeoutMs: number;
  #node: ClusterNode;
  /** The record as the directory has it, and when it was sent. */
  #published = { record: "", at: 0 };
  /** Whether the record has a change that must not wait. */
  #isUrgent = false;
  #connection: Connection | undefined;
  /** Counts the registrations. It is part of the fence, so delayed commands from an earlier one have no effect. */
  #count = 0;
  /** Lets callers wait until this node is registered. Undefined if it already is. */
  #registered: PromiseWithResolvers<void> | undefined = Promise.withResolvers<void>();
  /** Monotonic time of the directory's last reply. */
  #repliedAt = now();
  #steadySince = now();
  /** When the current node list was requested. */
  #listedAt = Number.NEGATIVE_INFINITY;
  /** Number of names that the directory's last reply reported as taken over by other nodes. */
  #lostNames = 0;
  /** The directory's state as of its last report. */
  #head = { origin: "", changes: 0, notices: 0 };
  /** The highest version seen with this origin. */
  #version = 0;
  /** The version that the last idle renewal saw. */
  #idleVersion = 0;
  /** Sequence number of script calls. The directory records it with each write, so a rollback can be detected. */
  #sequence = 0;
  /** Sequence number of the last call that wrote or returned a report. A lower one in Redis indicates a rollback. */
  #reliedOn = 0;
  readonly #clock = new ClusterClock();
  readonly #startedAt = Date.now();
  #isPurging = false;
  /** Whether the directory was empty when this server joined, or just before. It may then lack nodes that are restarting. */
  foundEmpty = false;
  /** Set, with the reason, once this node has left the cluster. */
  #closeReason: Error | undefined;
  /** Whether it has left through `close`, rather than by failing or being replaced. */
  #hasLeft = false;
  /** Why the directory is unreachable, if it is. Thrown to callers that time out. */
  #failure: Error | undefined;
  /** Resolves when the last queued write to the directory has finished. Writes run one at a time. */
  #settled = Promise.resolve();
  #wake = () => {};

  constructor(connector: Connector, { prefix, node, timeoutMs, members, entries, onContact }: RegistrationOptions) {
    this.#connector = connector;
    this.#prefix = prefix;
    this.#node = node;
    this.timeoutMs = timeoutMs;
    this.#renewalMs = renewalIntervalMs(timeoutMs);
    this.#members = members;
    this.#entries = entries;
    this.#onContact = onContact;
  }

  get node(): ClusterNode {
    return this.#node;
  }

  /** The highest version of the directory that this node has seen. */
  get version(): number {
    return this.#version;
  }

  /** Monotonic time since which the directory has been continuously reachable. */
  get steadySince(): number {
    return this.#steadySince;
  }

  /** Whether this node has had to register again, for example because the directory lost its data. */
  get hasRegisteredAgain(): boolean {
    return this.#count > 1;
  }

  /** Monotonic time at which the directory became reachable, or else of its last reply. */
  get contactChangedAt(): number {
    return this.isAvailable ? this.#steadySince : this.#repliedAt;
  }

  get isAvailable(): boolean {
    return this.#registered === undefined && this.#connection?.isOpen === true;
  }

  /** Registers the node. @throws DirectoryUnavailableError, VersionError */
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
      const count = this.#count;
      try {
        const reply = await this.#send(script, args, left);
        if (reply !== "STALE") return reply;
        if (count === this.#count) this.#unregister();
      } catch (error) {
        if (connection.isOpen) throw error;
      }
    }
  }

  /** Replaces this node's record. A change of `state` or `tasks` is published at once. */
  update(node: ClusterNode): void {
    this.#isUrgent ||= node.state !== this.#node.state || !Bun.deepEquals(node.tasks, this.#node.tasks);
    this.#node = node;
    if (this.#isUrgent && this.isAvailable) this.#wake();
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
      if (this.isAvailable) await this.#entries.settle((script, args) => this.#sendBatch(script, args)).catch(() => {});
    });
    return this.#settled;
  }

  /** Ends the grace period of another node that is restarting. If that fails, the period runs out by itself. */
  async dismiss({ id, epoch }: ClusterNode): Promise<void> {
    const args = [this.#prefix, id, `${epoch}/closed`, "[0,0,0,0,0]", "", "0"];
    await this.#connection?.run(LEAVE, [`${this.#prefix}nodes`], args).catch(() => {});
  }

  async close(restartGraceMs: number): Promise<void> {
    // Wait out a brief outage. If the restart is not announced, the others wait only for the node timeout.
    if (restartGraceMs > 0 && !this.isAvailable)
      await race(this.#registered?.promise, { timeoutMs: this.#repliedAt + DIRECTORY_OUTAGE_MS - now() });
    if (restartGraceMs > 0) {
      this.#entries.releaseActors();
      await race(this.settle(), { timeoutMs: LEAVE_TIMEOUT_MS });
    }
    if (this.#closeReason !== undefined) return;
    this.#hasLeft = true;
    this.#closeReason = new DirectoryUnavailableError("the connection to the directory was closed in this process");
    const record = writeNode({ ...this.node, state: "restarting" });
    const args = [record, String(Math.ceil(restartGraceMs)), this.#entries.hasNames ? "0" : "1"];
    if (this.#connection?.isOpen) await this.#send(LEAVE, args, LEAVE_TIMEOUT_MS).catch(() => {});
    this.#connection?.close();
    this.#wake();
  }

  async #send(script: Script, args: readonly string[], timeoutMs?: number): Promise<unknown> {
    const fence = `${this.node.epoch}/${this.#count}`;
    const sequence = ++this.#sequence;
    const numbers = [Math.floor(now() - this.#steadySince), this.#clock.time, this.#version, this.#reliedOn, sequence];
    const own = [this.#prefix, this.node.id, fence, JSON.stringify(numbers)];
    const reply = await this.#connection!.run(script, [`${this.#prefix}nodes`], [...own, ...args], timeoutMs);
    // A numeric reply is the directory's version after a write. That of PUBLISH comes first, and is 0 without a write.
    const version = script === PUBLISH && Array.isArray(reply) && reply[0] > 0 ? reply[0] : reply;
    if (typeof version === "number") this.#observe(version, sequence);
    else if ((script === RESTORE || script === ADD) && reply !== "STALE") this.#observe(0, sequence);
    return reply;
  }

  /** Records a version that the directory has reported, and optionally raises `#reliedOn`. */
  #observe(version: number, sequence = 0): void {
    this.#version = Math.max(this.#version, version);
    this.#reliedOn = Math.max(this.#reliedOn, sequence);
    this.#clock.observe(version);
  }

  /** Renews the entry at regular intervals, until the node leaves the cluster. */
  async #renewLoop(): Promise<void> {
    let waitMs = this.#renewalMs;
    while (this.#closeReason === undefined) {
      if (!this.isAvailable) await this.#pause(Math.min(waitMs, DIRECTORY_RETRY_MS));
      else await this.#pause(this.#isUrgent ? MIN_RENEWAL_INTERVAL_MS : waitMs);
      if (this.#closeReason !== undefined) break;
      const start = now();
      try {
        const sweepInMs = (await this.#refresh()) ?? Number.POSITIVE_INFINITY;
        waitMs = Math.max(0, Math.min(start + this.#renewalMs - now(), sweepInMs + 1));
        if (this.#lostNames === BATCH) waitMs = 0;
        this.#entries.releaseAdoptedCopies();
        if (this.#failure !== undefined) this.#onContact({ type: "reachable" });
        this.#failure = undefined;
      } catch (error) {
        if (this.#failure === undefined && !this.#hasLeft)
          this.#onContact({ type: "unreachable", cause: error as Error });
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

  /** Returns the milliseconds until the next sweep, if this renewal ran one. */
  async #refresh(): Promise<number | undefined> {
    const start = now();
    if (!this.#connection?.isOpen) {
      const connection = await this.#connector.open();
      this.#connection = connection;
      this.#registered ??= Promise.withResolvers<void>();
      void connection.ended.then(() => this.#connection === connection && this.#unregister());
    }
    const needsScript = this.#registered !== undefined || !(await this.#renewIfIdle());
    const report = needsScript ? await this.#renew() : undefined;
    this.#recordReply();
    this.#listedAt = start;
    void this.settle();
    if (report?.sweepInMs !== undefined && report.head.garbage !== undefined) void this.#purge();
    return report?.sweepInMs;
  }

  /** Deletes the fields of former members. If this fails, the next node that sweeps deletes the rest. */
  async #purge(): Promise<void> {
    if (this.#isPurging) return;
    this.#isPurging = true;
    while ((await this.run(PURGE, []).catch(() => undefined)) === "MORE");
    this.#isPurging = false;
  }

  /** Renews the heartbeat with three plain commands. Returns false if a full renewal is needed too. */
  async #renewIfIdle(): Promise<boolean> {
    if (this.#isUrgent || this.#lostNames > 0 || this.#recordToPublish() !== this.#published.record) return false;
    const connection = this.#connection!;
    const version = this.#version;
    const [hasHeartbeat, text, ttl] = await Promise.all([
      connection.command(["PEXPIRE", `${this.#prefix}lease:${this.node.id}`, String(this.timeoutMs + KEY_SPARE_MS)]),
      connection.command(["HGET", `${this.#prefix}cluster`, "head"]),
      // The script also works for a user who may not call PTTL.
      connection.command(["PTTL", `${this.#prefix}nodes`]).catch(() => -1) as Promise<number>,
    ]);
    if (hasHeartbeat !== 1 || text === null) return false;
    const head: Head = JSON.parse(text as string);
    const { origin, changes, notices } = this.#head;
    if (head.origin !== origin || head.changes !== changes || head.notices !== notices) return false;
    // Redis can go back to older data without closing connections, for example behind a proxy.
    if (head.version < version || (head.version !== this.#idleVersion && (await this.#lacksCalls()))) return false;
    this.#idleVersion = head.version;
    this.#observe(head.version);
    const canExpel = head.steady !== undefined && now() - this.#steadySince >= head.steady;
    return !head.new && !canExpel && ttl > head.due && ttl <= head.ttl;
  }

  async #lacksCalls(): Promise<boolean> {
    const reliedOn = this.#reliedOn;
    const recorded = await this.#connection!.command(["HGET", `${this.#prefix}node:${this.node.id}`, "sequence"]);
    return Number(recorded) < reliedOn;
  }

  #recordToPublish(): string {
    const intervalMs = Math.floor(this.#members.size / ROUTINE_CHANGES) * this.#renewalMs;
    return this.#isUrgent || now() - this.#published.at >= intervalMs ? writeNode(this.node) : this.#published.record;
  }

  /** Runs the renewal script, and registers first whenever that is necessary. */
  async #renew(): Promise<Report> {
    for (let attempt = 0; attempt <= MAX_REGISTRATIONS; attempt++) {
      if (this.#registered !== undefined) await this.#register();
      const report = await this.#runRenewal({ isComplete: true });
      if (report !== undefined) return report;
      this.#registered ??= Promise.withResolvers<void>();
    }
    throw evictionError();
  }

  /** `isComplete`: the directory has all of this node's entries. Returns undefined if the node must register again. */
  async #runRenewal({ isComplete }: { isComplete: boolean }): Promise<Report | undefined> {
    const record = this.#recordToPublish();
    this.#isUrgent = false;
    const intervalMs = Math.ceil(Math.min(now() - this.#repliedAt, this.#renewalMs));
    const numbers = [this.#lostNames, this.#head.changes, intervalMs, Number(isComplete)].map(String);
    const sequence = this.#sequence + 1;
    const reply = await this.#send(RENEW, [record, ...numbers, ...this.#members.lostEntries]);
    if (reply === "STALE") return undefined;
    if (record !== this.#published.record) this.#published = { record, at: now() };
    this.#members.clearLost();
    const report = readReport(reply);
    await this.#apply(report, sequence);
    return report;
  }

  /** `sequence` is the number of the call that returned the report. */
  async #apply(report: Report, sequence: number): Promise<void> {
    const { head, lost } = report;
    const hasLostData = head.origin !== this.#head.origin;
    const hasNews = hasLostData || head.changes !== this.#head.changes || lost.length > 0;
    this.#head = { origin: head.origin, changes: head.changes, notices: head.notices };
    this.#observe(head.version, hasNews ? sequence : 0);
    this.#clock.observe(report.time);
    this.#lostNames = lost.length;
    this.#members.apply(report, hasLostData);
    await this.#entries.lose(lost);
  }

  #recordReply(): void {
    if (now() - this.#repliedAt > DIRECTORY_OUTAGE_MS) this.#steadySince = now();
    this.#repliedAt = now();
  }

  /** Creates this node's entry and rewrites its fields, which may have been lost or changed by a delayed command. */
  async #register(): Promise<void> {
    // The node may have left the cluster while connecting.
    if (this.#closeReason !== undefined) throw this.#closeReason;
    const isFirst = this.#count === 0;
    this.#count++;
    this.#steadySince = now();
    const record = writeNode(this.node);
    const seen = [this.#head.origin, this.#head.changes, this.#startedAt, initialTime()].map(String);
    const sequence = this.#sequence + 1;
    const reply = await this.#send(REGISTER, [record, String(this.timeoutMs), isFirst ? "1" : "0", ...seen]);
    if (reply === "REPLACED") {
      this.#closeReason = new NodeUnavailableError(`another server of node ${this.node.id} has joined the cluster`);
      throw this.#closeReason;
    }
    const [outcome, report] = reply as [string, unknown];
    if (outcome === "FOREIGN") throw foreignNodeError(...(report as [number, string]));
    if (outcome === "EXPELLED") this.#onContact({ type: "expelled" });
    this.#published = { record, at: now() };
    this.#steadySince = now();
    const first = readReport(report);
    if (isFirst) this.foundEmpty = first.head.new;
    await this.#apply(first, sequence);
    await this.#rewrite(isFirst);
    this.#repliedAt = now();
    this.#registered?.resolve();
    this.#registered = undefined;
    if (!isFirst) this.#onContact({ type: "returned" });
  }

  /** Syncs the directory with this node's entries. This can outlast the node timeout, so it sends heartbeats too. */
  async #rewrite(isFirst: boolean): Promise<void> {
    let renewedAt = now();
    const renew = async () => {
      // Batches overlap, and two renewals at once would acknowledge the same lost names twice.
      renewedAt = Number.POSITIVE_INFINITY;
      if ((await this.#runRenewal({ isComplete: false })) === undefined) throw evictionError();
      this.#recordReply();
      renewedAt = now();
    };
    const send: Send = async (script, args) => {
      const reply = await this.#sendBatch(script, args);
      if (now() - renewedAt > this.#renewalMs) await renew();
      return reply;
    };
    while (this.#lostNames === BATCH) await renew();
    await this.#entries.reconcile(send, isFirst);
    await this.#entries.settle(send);
  }

  /** Uses `#send`, because `run` retries and could resend outdated state. */
  async #sendBatch(script: Script, args: readonly string[]): Promise<unknown> {
    const reply = await this.#send(script, args);
    if (reply !== "STALE") return reply;
    this.#unregister();
    throw evictionError();
  }
}

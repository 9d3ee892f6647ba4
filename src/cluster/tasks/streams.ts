import { DirectoryUnavailableError } from "../../base/errors.ts";
import { ignore } from "../../rpc/dispatch.ts";
import { sleep } from "../../runtime/time/clock.ts";
import type { Connection } from "../directory/connection.ts";
import { ReplyError } from "../directory/failure.ts";
import { signaturesMatch, signOffer } from "../link/protocol.ts";
import type { NodeService } from "../node-service.ts";
import type { ErrorLog } from "../settings.ts";
import {
  ACL_RETRY_MS,
  DIRECTORY_REPLY_TIMEOUT_MS,
  DIRECTORY_RETRY_MS,
  LEAVE_TIMEOUT_MS,
  STREAM_BLOCK_MS,
  STREAM_TTL_MS,
} from "../timeouts.ts";
import { isOffer, type Offer } from "./state-machine/events.ts";
import { nodeStream } from "./state-machine/state.ts";

/** All nodes read as one consumer. Entries need no acknowledgement, so Redis keeps nothing per node. */
const GROUP = ["GROUP", "nodes", "node"] as const;

/** Entries are deleted when they are read or retracted. This limit only guards against owners that die meanwhile. */
const MAX_ENTRIES = 100_000;

/** Entries per read from the node's own stream. From a shared stream it takes one, and leaves the rest to others. */
const OWN_ENTRIES = 256;

/** The key in `#connections` of the connection for commands that don't block. */
const COMMANDS = "";

type Entry = readonly [id: string, fields: readonly string[]];

export interface StreamsOptions {
  /** See `TaskRecord.queue`. */
  readonly queue: string;
  /** Called when `isUp` or `missingCommands` may have changed. */
  readonly onChange: () => void;
  readonly log: ErrorLog;
}

/** The Redis streams that carry offers. No method throws: after a failure, `isUp` is false until a check succeeds. */
export class Streams {
  readonly #node: NodeService;
  readonly #options: StreamsOptions;
  /** By the stream that each one reads. */
  readonly #connections = new Map<string, Promise<Connection>>();
  /** The entry ID of each open offer. */
  readonly #entries = new Map<Offer, Promise<unknown>>();
  readonly #readStreams = new Set<string>();
  #isChecking = false;
  #isClosed = false;
  isUp = true;
  /** The commands that the ACL does not permit, as in `ACL SETUSER`. */
  missingCommands: readonly string[] = [];

  constructor(node: NodeService, options: StreamsOptions) {
    this.#node = node;
    this.#options = options;
    void this.#check();
  }

  post(stream: string, offer: Offer): void {
    const text = JSON.stringify(offer);
    const fields = ["offer", text, "signature", signOffer(this.#node.secret, stream, text)];
    const key = this.#keyOf(stream);
    this.#entries.set(offer, this.#attempt(["XADD", key, "MAXLEN", "~", String(MAX_ENTRIES), "*", ...fields]));
    void this.#attempt(["PEXPIRE", key, String(STREAM_TTL_MS)]);
  }

  async retract(stream: string, offer: Offer): Promise<void> {
    const entry = this.#entries.get(offer);
    this.#entries.delete(offer);
    const id = await entry;
    if (typeof id === "string" && this.isUp) await this.#attempt(["XDEL", this.#keyOf(stream), id]);
  }

  /** Waits for entries, and returns the valid offers among them. */
  async read(stream: string): Promise<Offer[]> {
    const key = this.#keyOf(stream);
    const count = stream === nodeStream(this.#node.number) ? OWN_ENTRIES : 1;
    const options = ["COUNT", String(count), "BLOCK", String(STREAM_BLOCK_MS), "NOACK"];
    this.#readStreams.add(stream);
    try {
      const args = ["XREADGROUP", ...GROUP, ...options, "STREAMS", key, ">"];
      const reply = await this.#command(args, stream, STREAM_BLOCK_MS + DIRECTORY_REPLY_TIMEOUT_MS);
      const entries = (reply as Record<string, Entry[]> | null)?.[key] ?? [];
      if (entries.length === 0) void this.#attempt(["PEXPIRE", key, String(STREAM_TTL_MS)]);
      else void this.#attempt(["XDEL", key, ...entries.map(([id]) => id)]);
      return entries.flatMap(entry => this.#offerOf(stream, entry) ?? []);
    } catch (error) {
      // The stream is new, or was deleted, evicted or lost in a restart.
      const isMissing = error instanceof ReplyError && ["NOGROUP", "UNBLOCKED"].includes(error.reply);
      if (!isMissing || !(await this.#create(key).then(() => true, ignore))) this.fail();
      return [];
    }
  }

  /** Deletes the stream of a node that has left. */
  remove(node: string): void {
    if (this.isUp) void this.#attempt(["DEL", this.#keyOf(nodeStream(node))]);
  }

  /** Replaces all connections, which may be dead without having been closed. */
  fail(): void {
    if (this.#isClosed || !this.isUp) return;
    this.isUp = false;
    this.#disconnect();
    this.#options.onChange();
    void this.#check();
  }

  /** Retracts all offers, and deletes the streams that this node has read. Their other readers create them again. */
  async close(): Promise<void> {
    const connection = await this.#connections.get(COMMANDS)?.catch(() => undefined);
    this.#connections.delete(COMMANDS);
    this.#isClosed = true;
    this.#disconnect();
    const keys = [...this.#readStreams].map(stream => this.#keyOf(stream));
    if (keys.length > 0) await connection?.command(["DEL", ...keys], LEAVE_TIMEOUT_MS).catch(ignore);
    connection?.close();
  }

  #keyOf(stream: string): string {
    return `${this.#node.directory.prefix}tasks:${this.#options.queue}:${stream}`;
  }

  #offerOf(stream: string, [, fields]: Entry): Offer | undefined {
    const [, text = "", , signature] = fields ?? [];
    if (!signaturesMatch(signOffer(this.#node.secret, stream, text), signature)) return undefined;
    const offer: unknown = JSON.parse(text);
    return isOffer(offer) ? offer : undefined;
  }

  async #create(key: string): Promise<void> {
    const created = this.#command(["XGROUP", "CREATE", key, GROUP[1], "0", "MKSTREAM"]).catch(error => {
      if (!(error instanceof ReplyError && error.reply === "BUSYGROUP")) throw error;
    });
    await Promise.all([created, this.#command(["PEXPIRE", key, String(STREAM_TTL_MS)])]);
  }

  // Tries each command on a scratch stream, until all succeed.
  async #check(): Promise<void> {
    if (this.#isChecking) return;
    this.#isChecking = true;
    const key = this.#keyOf(`check:${this.#node.number}`);
    const commands = [
      ["XGROUP", "CREATE", key, GROUP[1], "0", "MKSTREAM"],
      ["XADD", key, "*", "offer", ""],
      ["XREADGROUP", ...GROUP, "NOACK", "STREAMS", key, ">"],
      ["XDEL", key, "0-1"],
      ["DEL", key],
    ];
    for (let isLogged = false; !this.#isClosed;) {
      const outcomes = await Promise.allSettled(commands.map(args => this.#command(args)));
      const errors = outcomes.map(outcome => (outcome.status === "rejected" ? outcome.reason : undefined));
      const isAnswered = errors.every(error => error === undefined || error instanceof ReplyError);
      const missing = commands.filter((_, i) => errors[i]?.reply === "NOPERM");
      if (isAnswered) this.missingCommands = missing.map(([name]) => `+${name!.toLowerCase()}`).sort();
      else this.#disconnect();
      this.isUp = errors.every(error => error === undefined) && this.#node.directory.isAvailable;
      this.#options.onChange();
      if (this.isUp) break;
      if (isAnswered && missing.length === 0 && errors[1] !== undefined && !isLogged) {
        isLogged = true;
        this.#options.log("tasks stay on this node", errors[1].message);
      }
      await sleep(missing.length > 0 ? ACL_RETRY_MS : DIRECTORY_RETRY_MS);
    }
    this.#isChecking = false;
  }

  #attempt(args: readonly string[]): Promise<unknown> {
    return this.#command(args).catch(() => this.fail());
  }

  async #command(args: readonly string[], purpose = COMMANDS, timeoutMs?: number): Promise<unknown> {
    const opening = this.#connect(purpose);
    const connection = await opening;
    if (connection.isOpen) return await connection.command(args, timeoutMs);
    // Redis may close idle connections.
    if (this.#connections.get(purpose) === opening) this.#connections.delete(purpose);
    return await (await this.#connect(purpose)).command(args, timeoutMs);
  }

  #connect(purpose: string): Promise<Connection> {
    if (this.#isClosed) return Promise.reject(new DirectoryUnavailableError("the task queue is closed"));
    return this.#connections.getOrInsertComputed(purpose, () => this.#node.directory.openConnection());
  }

  #disconnect(): void {
    for (const opening of this.#connections.values()) opening.then(connection => connection.close(), ignore);
    this.#connections.clear();
  }
}

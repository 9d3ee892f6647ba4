import type { Directory, DirectoryOptions } from "../../../src/cluster/directory/directory.ts";
import type { Head } from "../../../src/cluster/directory/report.ts";
import type { DirectoryServer } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import { prefixOf } from "../renewals.ts";
import { join, someNode } from "./join.ts";

const COPY_KEYS = `
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
for _, key in ipairs(redis.call('KEYS', ARGV[1] .. '*')) do
  redis.call('HSET', ARGV[2], key, string.format('%d ', now + redis.call('PTTL', key)) .. redis.call('DUMP', key))
end`;

const RESTORE_KEYS = `
for _, key in ipairs(redis.call('KEYS', ARGV[1] .. '*')) do redis.call('DEL', key) end
for _, key in ipairs(redis.call('HKEYS', ARGV[2])) do
  local expiry, value = string.match(redis.call('HGET', ARGV[2], key), '^(%d+) (.*)$')
  redis.call('RESTORE', key, string.format('%d', expiry - ARGV[3]), value, 'ABSTTL')
end
if ARGV[4] then redis.call('HSET', ARGV[1] .. 'cluster', 'head', ARGV[4]) end`;

interface Promotion {
  /** How far the replica's clock is ahead. */
  readonly aheadMs?: number;
  /** Replaces the replica's head. */
  readonly head?: Head;
}

/** No node is expelled, however long a test keeps it away. */
const NODE_TIMEOUT_MS = 600_000;

/** One cluster's part of a Redis. Its keys can go back to an earlier state, and each of its nodes can be cut off. */
export class Replicated {
  readonly #server: DirectoryServer;
  readonly #prefix: string;
  #replicas = 0;

  constructor(
    server: DirectoryServer,
    readonly cluster: string,
  ) {
    this.#server = server;
    this.#prefix = prefixOf(cluster);
  }

  /** Starts a server of the node whose id repeats `digit`. */
  async join(digit: string, options: Partial<DirectoryOptions> = {}): Promise<Directory> {
    await this.admit(digit);
    const url = this.#server.url.replace("//", `//${this.cluster}-${digit}:secret@localhost`);
    const node = someNode({ id: digit.repeat(16) });
    return await join(url, { cluster: this.cluster, node, timeoutMs: NODE_TIMEOUT_MS, ...options });
  }

  async admit(digit: string): Promise<void> {
    await this.#server.command("ACL", "SETUSER", `${this.cluster}-${digit}`, "on", ">secret", "~*", "&*", "+@all");
  }

  async cutOff(...directories: Directory[]): Promise<void> {
    for (const directory of directories) {
      await this.#server.command("ACL", "DELUSER", `${this.cluster}-${digitOf(directory)}`);
      await until(() => !directory.isAvailable);
    }
  }

  async reconnect(...directories: Directory[]): Promise<void> {
    for (const directory of directories) {
      await this.admit(digitOf(directory));
      await until(() => directory.isAvailable);
    }
  }

  /** Returns a replica that has the present state and receives no further writes. */
  async replicate(): Promise<string> {
    const replica = `replica:${this.cluster}:${this.#replicas++}`;
    await this.#server.command("EVAL", COPY_KEYS, "0", this.#prefix, replica);
    return replica;
  }

  /** Replaces the data by that of a replica, or by none. Connections stay open. */
  async promote(replica = "empty", { aheadMs = 0, head }: Promotion = {}): Promise<void> {
    const heads = head === undefined ? [] : [JSON.stringify(head)];
    await this.#server.command("EVAL", RESTORE_KEYS, "0", this.#prefix, replica, String(aheadMs), ...heads);
  }

  async head(): Promise<Head | null> {
    return JSON.parse((await this.#server.command("HGET", `${this.#prefix}cluster`, "head")) as string);
  }

  /** Waits until the nodes have renewed, and none has found that the directory lacks data. */
  async settle(...directories: Directory[]): Promise<void> {
    await until(async () => {
      const before = await this.head();
      const start = performance.now();
      await until(() => directories.every(directory => directory.isListedSince(start) && directory.isAvailable));
      const after = await this.head();
      return before !== null && !before.new && before.awaited === 0 && before.version === after?.version;
    });
  }
}

const digitOf = (directory: Directory) => directory.nodes()[0]!.id[0]!;

/** Redis with the members' leases and the streams, and one server's connections to it. */

import { DEFAULT_TIMEOUTS } from "../../../src/base/timeouts.ts";
import type { Member, Offer } from "../../../src/cluster/tasks/state-machine/events.ts";
import { nodeStream } from "../../../src/cluster/tasks/state-machine/state.ts";
import { DIRECTORY_RETRY_MS, STREAM_BLOCK_MS, STREAM_TTL_MS } from "../../../src/cluster/timeouts.ts";
import type { Clock } from "../../tasks/simulator/clock.ts";
import type { Node } from "./node.ts";
import { NODE_TIMEOUT_MS } from "./scenario.ts";
import type { Server } from "./server.ts";

export const RENEWAL_MS = DEFAULT_TIMEOUTS.renewalMs;
const LATENCY_MS = 0.1;

export interface Lease {
  member: Member;
  isRestarting: boolean;
  renewedAt: number;
}

/** A stream with one consumer group, which hands each entry to one reader. */
interface Stream {
  entries: Offer[];
  /** The entries that were read or deleted, which an older snapshot still has. */
  readonly removed: Offer[];
  readers: { readonly count: number; readonly from: Streams; readonly reply: (offers: Offer[]) => void }[];
  usedAt: number;
}

export class Redis {
  readonly leases = new Map<Node, Lease>();
  readonly streams = new Map<string, Stream>();
  readonly #clock: Clock;
  /** When the last outage ended, or will end. */
  upAt = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The entries that have not expired. */
  get entries(): Offer[] {
    return [...this.streams.keys()].flatMap(key => this.#live(key)?.entries ?? []);
  }

  /** Restarts from a snapshot that may be outdated, or without data. Nodes register again before they can expire. */
  restart(ms: number, hasData: boolean): void {
    this.upAt = Math.max(this.upAt, this.#clock.now + ms);
    if (!hasData) this.streams.clear();
    for (const { entries, removed } of this.streams.values()) entries.unshift(...removed.splice(-3));
  }

  /** Removes the leases of the nodes that have been silent for longer than a pause may last, and returns them. */
  expire(): Node[] {
    const isExpired = ({ renewedAt }: Lease) =>
      this.#clock.now > Math.max(renewedAt, this.upAt) + RENEWAL_MS + NODE_TIMEOUT_MS;
    return [...this.leases].flatMap(([node, lease]) => (isExpired(lease) && this.leases.delete(node) ? [node] : []));
  }

  add(key: string, offer: Offer): void {
    this.#use(key).entries.push(offer);
    this.#serve(key);
  }

  delete(key: string, offer: Offer): void {
    const stream = this.#live(key);
    const index = stream?.entries.indexOf(offer) ?? -1;
    if (index >= 0) stream!.removed.push(...stream!.entries.splice(index, 1));
  }

  read(key: string, reader: Stream["readers"][number]): void {
    this.#use(key).readers.push(reader);
    this.#serve(key);
  }

  unblock(from: Streams, key?: string): void {
    for (const [other, stream] of this.streams)
      if (key === undefined || other === key) stream.readers = stream.readers.filter(reader => reader.from !== from);
  }

  drop(key: string): void {
    for (const { reply } of this.streams.get(key)?.readers ?? []) reply([]);
    this.streams.delete(key);
  }

  #live(key: string): Stream | undefined {
    const stream = this.streams.get(key);
    return stream !== undefined && this.#clock.now < stream.usedAt + STREAM_TTL_MS ? stream : undefined;
  }

  #use(key: string): Stream {
    const stream = this.#live(key) ?? { entries: [], removed: [], readers: [], usedAt: 0 };
    stream.usedAt = this.#clock.now;
    this.streams.set(key, stream);
    return stream;
  }

  #serve(key: string): void {
    const { entries, removed, readers } = this.streams.get(key)!;
    while (entries.length > 0 && readers.length > 0) {
      const { count, reply } = readers.shift()!;
      const offers = entries.splice(0, count);
      removed.push(...offers);
      reply(offers);
    }
  }
}

/** Follows src/cluster/tasks/streams.ts. */
export class Streams {
  readonly #server: Server;
  readonly #redis: Redis;
  /** Ends the read in progress, by stream. */
  readonly #reads = new Map<string, (offers: Offer[]) => void>();
  /** The offers that have not been retracted. */
  readonly posted = new Set<Offer>();
  isUp = true;

  constructor(server: Server) {
    this.#server = server;
    this.#redis = server.cluster.redis;
  }

  post(stream: string, offer: Offer): void {
    this.posted.add(offer);
    this.#command(() => this.#redis.add(this.#keyOf(stream), offer));
  }

  retract(stream: string, offer: Offer): void {
    this.posted.delete(offer);
    this.#command(() => this.#redis.delete(this.#keyOf(stream), offer));
  }

  read(stream: string, onOffers: (offers: Offer[]) => void): void {
    const server = this.#server;
    const key = this.#keyOf(stream);
    const end = (offers: Offer[]) => {
      if (this.#reads.get(stream) !== end) return;
      this.#reads.delete(stream);
      this.#redis.unblock(this, key);
      timeout.work = undefined;
      onOffers(offers);
    };
    const timeout = server.after(STREAM_BLOCK_MS, () => end([]));
    const reply = (offers: Offer[]) => void server.after(LATENCY_MS, () => end(offers));
    const count = stream === nodeStream(server.node.id) ? 256 : 1;
    this.#reads.set(stream, end);
    this.#command(() => this.#reads.get(stream) === end && this.#redis.read(key, { count, from: this, reply }));
  }

  remove(node: string): void {
    this.#command(() => this.#redis.drop(this.#keyOf(nodeStream(node))));
  }

  /** Ends all reads, and checks the connection until it works again. */
  fail(): void {
    this.#redis.unblock(this);
    for (const end of [...this.#reads.values()]) this.#server.after(0, () => end([]));
    if (!this.isUp) return;
    this.isUp = false;
    const retry = () => {
      this.isUp = this.#server.node.mayUseStreams;
      this.#server.queue.update();
      if (!this.isUp) this.#server.after(DIRECTORY_RETRY_MS, retry);
    };
    this.#server.queue.update();
    this.#server.after(DIRECTORY_RETRY_MS, retry);
  }

  close(): void {
    this.#redis.unblock(this);
    if (this.#server.node.mayUseStreams) for (const stream of this.#reads.keys()) this.#redis.drop(this.#keyOf(stream));
  }

  #keyOf(stream: string): string {
    return `${this.#server.node.secret} ${stream}`;
  }

  #command(run: () => void): void {
    this.#server.after(LATENCY_MS, () => (this.#server.node.mayUseStreams ? run() : this.fail()));
  }
}

import { randomBytes } from "node:crypto";
import type { ServerResponse } from "node:http";
import { now, startInterval, startTimeout, type Timeout } from "../base/clock.ts";
import { timeouts } from "../base/timeouts.ts";
import { WaitGroup } from "../base/wait-group.ts";
import { ObjectRef, parsedOriginOf } from "../object/ref.ts";
import { decodeMessage } from "../rpc/encoding.ts";
import { openMessages, type Store } from "../store/store.ts";
import { Directory } from "./directory/directory.ts";
import type { ClusterNode } from "./directory/node.ts";
import { LinkServer, type SignedRequest } from "./link/link-server.ts";
import { PROTOCOL_VERSION } from "./link/protocol.ts";
import { Copies } from "./objects/copies.ts";
import { ExportedObjects } from "./objects/exported-objects.ts";
import type { ErrorLog } from "./objects/fetcher.ts";
import { Fetcher, type FetcherStats } from "./objects/fetcher.ts";
import { FreedNotices } from "./objects/freed-notices.ts";
import { HeldReferences } from "./objects/held-references.ts";
import { askPresence, type Presence, presenceOf } from "./objects/locations.ts";
import {
  checkObjectsRequest,
  checkReferencesRequest,
  checkRefsMessage,
  type PackedAnswers,
  REF_WORDS,
  refsOf,
} from "./objects/messages.ts";
import { ObjectReader } from "./objects/object-reader.ts";
import { PayloadSender } from "./objects/payload-sender.ts";
import { Peers } from "./objects/peers.ts";
import { PublishedNames } from "./objects/published-names.ts";
import { ReadyNotices } from "./objects/ready-notices.ts";
import { Traffic, type TrafficBytes } from "./objects/traffic.ts";
import { COLLECTION_REQUEST_INTERVAL_MS, REFERENCE_UPDATE_INTERVAL_MS } from "./timeouts.ts";

/** A server's cluster configuration. */
export interface ClusterSettings {
  /** The address of the directory: `redis://user:password@host:port/database`. */
  readonly directory: string;
  /** The cluster's name. Several clusters may share a directory. */
  readonly cluster: string;
  /** This node's display name. */
  readonly name: string;
  /** The URL at which peers reach this node. */
  readonly address: string;
  /** Shared by all nodes of the cluster. */
  readonly secret: string;
  /** Additional trusted certificates in PEM, for peers with self-signed ones. */
  readonly authority?: string;
}

/** A node as shown in status output. */
export interface NodeStatus extends ClusterNode, TrafficBytes {
  readonly isSelf: boolean;
  /** How many of this server's objects the listed node references or has copies of. */
  readonly references: number;
}

/** The local cluster node: serves the store's objects to peers and fetches theirs. */
export class NodeService {
  readonly #store: Store;
  readonly #settings: ClusterSettings;
  readonly #peers: Peers;
  readonly #exported: ExportedObjects;
  readonly #held: HeldReferences;
  readonly #notices: FreedNotices;
  readonly #ready: ReadyNotices;
  readonly #copies: Copies;
  readonly #published: PublishedNames;
  readonly #fetcher: Fetcher;
  readonly #reader: ObjectReader;
  readonly #sender: PayloadSender;
  readonly #traffic = new Traffic();
  /** This node's id, as used in refs. */
  readonly number: string;
  /** Authenticates requests from peers. */
  readonly link: LinkServer;
  /** Called when another node has claimed one of this node's actor names. */
  onActorLost: (name: string) => void = () => undefined;
  readonly #log: ErrorLog;
  #directory!: Directory;
  #timer: Timeout | undefined;
  readonly #updating = new WaitGroup();
  #isStopped = false;
  /** When this node last received or sent a garbage collection request. */
  #collectedAt = Number.NEGATIVE_INFINITY;
  /** Display names by id of all nodes seen so far. */
  readonly #names = new Map<string, string>();
  /** When the last message from each node arrived. */
  readonly #lastMessageAt = new Map<string, number>();

  private constructor(store: Store, settings: ClusterSettings, log: ErrorLog) {
    const access = store.internals.node;
    access.join();
    this.number = access.number!;
    this.#store = store;
    this.#settings = settings;
    this.#log = log;
    const { secret, authority } = settings;
    this.#peers = new Peers(access, { node: this.number, secret, authority });
    this.#exported = new ExportedObjects(access);
    this.#held = new HeldReferences(access, this.#peers);
    this.#notices = new FreedNotices(this.#peers);
    this.#ready = new ReadyNotices(store, this.#peers);
    this.#copies = new Copies(access, {
      addCopies: ids => this.#directory.addCopies(ids),
      dropCopies: ids => this.#directory.dropCopies(ids),
    });
    this.#published = new PublishedNames(store, {
      unpublish: name => this.unpublish(name),
      hasCopy: async id => (await this.#directory.holders(id)).length > 0,
    });
    const capacity = () => store.stats().capacity;
    this.#fetcher = new Fetcher(access, this.#peers, this.#held, this.#copies, this.#traffic, capacity, log);
    this.#reader = new ObjectReader(store, this.#exported);
    this.#sender = new PayloadSender(access, this.#reader, this.#traffic);
    this.link = new LinkServer({ node: this.number, secret });
  }

  /**
   * Joins the cluster. This process must be the store's server.
   *
   * @throws DirectoryUnavailableError, and the errors of `Store.open`
   */
  static async start(
    name: string,
    directory: string | undefined,
    settings: ClusterSettings,
    log: ErrorLog,
  ): Promise<NodeService> {
    const store = openMessages(name, { directory, mustExist: true });
    try {
      const service = new NodeService(store, settings, log);
      await service.#start();
      return service;
    } catch (error) {
      store.close();
      throw error;
    }
  }

  get isDirectoryAvailable(): boolean {
    return this.#directory.isAvailable;
  }

  /** The directory's registry of actor names. */
  get actorNames(): Pick<Directory, "claimActor" | "releaseActor" | "nodeOfActor"> {
    return this.#directory;
  }

  get fetches(): FetcherStats {
    return this.#fetcher.stats;
  }

  get traffic(): TrafficBytes {
    return this.#traffic.total;
  }

  /** Number of local objects that peers need. */
  get neededObjects(): number {
    return this.#exported.needed;
  }

  /** Ids of the other live nodes. */
  get peerIds(): string[] {
    return this.#directory.nodes().flatMap(({ id }) => (id === this.number ? [] : [id]));
  }

  /** Whether any peer needs this local object. */
  isNeeded(ref: ObjectRef): boolean {
    return this.neededBy(ref).length > 0;
  }

  /** The peers that need this local object. */
  neededBy(ref: ObjectRef): string[] {
    return this.#exported.neededBy(ref);
  }

  /** Asks local processes to run a GC, since their unreachable refs may pin objects on a peer whose store is full. */
  collect(): void {
    this.#collectedAt = now();
    this.#store.internals.node.collectAll();
  }

  /** A node's display name, even if it has left. */
  nameOf(node: string): string {
    return this.#names.get(node) ?? node;
  }

  /** Sets a hook for objects that were lost. It may store a more specific error for readers, and then returns true. */
  explainLosses(explain: (words: ArrayLike<number>) => boolean): void {
    this.#fetcher.explainLoss = explain;
  }

  /** Sends a message to a peer and returns the reply. @throws (rejects) NodeUnavailableError, LinkError */
  request(node: string, path: string, message: unknown): Promise<unknown> {
    return this.#peers.send(node, path, message);
  }

  nodes(): NodeStatus[] {
    const counts = this.#exported.counts();
    return this.#directory.nodes().map(node => ({
      ...node,
      isSelf: node.id === this.number,
      references: counts.get(node.id) ?? 0,
      ...this.#traffic.with(node.id),
    }));
  }

  /** Returns the nodes that hold an object, its home node first. */
  async locate(text: string): Promise<string[]> {
    // Use a non-holding ref, so that locating an object does not keep it alive.
    const ref = this.#store.internals.refs.parse(text);
    const { node, slot } = parsedOriginOf(ObjectRef.parse(text)) ?? this.#store.internals.originOf(ref)!;
    const copies = await this.#directory.holders(text.slice(8, 40));
    const ask = async (other: string) => {
      const refs = Uint32Array.of(other === node ? slot : 0, ref.a, ref.b, ref.c, ref.d);
      const presence = other === this.number ? this.presence({ refs }) : await askPresence(this.#peers, other, refs);
      return [other, presence] as const;
    };
    const presences = new Map(await Promise.all([this.number, ...this.peerIds].map(ask)));
    const home = presences.get(node) === "ended" ? [] : [node];
    const here = this.#store.contains(ref) ? [this.number] : [];
    const unlisted = presences.keys().filter(other => presences.get(other) === "unlisted");
    const listed = copies.map(({ id }) => id).filter(other => presences.get(other) !== "ended");
    return [...new Set([...home, ...here, ...listed, ...unlisted])];
  }

  /** Reports an object's state on this node. */
  presence(body: unknown): Presence {
    return presenceOf(this.#store.internals.node, this.#copies, body);
  }

  /** Publishes a cluster-wide name. @throws NameTakenError, DirectoryUnavailableError */
  async publish(name: string, text: string, replace: boolean): Promise<void> {
    const ref = ObjectRef.parse(text);
    await this.#published.beforePublish(name);
    await this.#directory.publish(name, text, { replace });
    if (parsedOriginOf(ref)?.node === this.number) this.#published.add(name, ref);
  }

  /** Removes a published name. Returns false if this node has not published it. */
  async unpublish(name: string): Promise<boolean> {
    this.#published.delete(name);
    return await this.#directory.unpublish(name);
  }

  /** Returns the ref published under `name`, or undefined. Given a signal, waits for the name until aborted. */
  async lookUp(name: string, signal?: AbortSignal): Promise<string | undefined> {
    if (signal === undefined) return await this.#directory.lookUp(name);
    try {
      return await this.#directory.waitFor(name, signal);
    } catch (error) {
      if (signal.aborted) return undefined;
      throw error;
    }
  }

  /** Verifies a signed request and returns its sender and message. @throws LinkError, DecodeError */
  open(request: SignedRequest, body: Uint8Array): { peer: string; message: unknown } {
    const peer = this.link.verify(request, body);
    this.recordMessage(peer);
    return { peer, message: decodeMessage(body) };
  }

  /** Records that a message from `peer` has arrived. */
  recordMessage(peer: string): void {
    this.#lastMessageAt.set(peer, now());
  }

  /** Describes objects to a peer and records its references to them. */
  async describe(peer: string, body: unknown): Promise<PackedAnswers> {
    const { refs, at } = checkObjectsRequest(body);
    // Record the peer's references to objects created on this node. Those are the refs with a nonzero slot.
    const own = this.#ownRefs(refs);
    this.#exported.add(peer, at, own);
    const answers = await this.#reader.describe(refs);
    this.#traffic.addSent(peer, answers.payload.length);
    const early: Uint32Array[] = [];
    let i = -1;
    for (const object of answers.objects) {
      i = answers.small.indexOf(-1, i + 1);
      if (object.state === "unsealed") early.push(refs.subarray(i * REF_WORDS, (i + 1) * REF_WORDS));
      if (object.state !== "sealed") continue;
      this.#exported.add(peer, at, refsOf(this.number, object.references));
      this.#traffic.addSent(peer, object.payload?.length ?? 0);
    }
    if (early.length > 0) this.#ready.add(peer, early);
    return answers;
  }

  /** Retries the fetches of objects that a peer reports as now available. */
  fetchReady(body: unknown): void {
    this.#fetcher.retry(checkRefsMessage(body).refs);
  }

  /** Records which objects a peer needs. */
  updateReferences(peer: string, body: unknown): void {
    this.#exported.apply(peer, checkReferencesRequest(body));
  }

  /** Frees local copies of objects that were freed on their home node. */
  free(peer: string, body: unknown): void {
    const { refs } = checkRefsMessage(body);
    const access = this.#store.internals.node;
    for (let at = 0; at < refs.length; at += REF_WORDS) {
      const words = refs.slice(at, at + REF_WORDS);
      words[0] = 0;
      if (this.#store.internals.originOf(access.refOf(words))?.node === peer) access.free(words);
    }
  }

  /** Sends an object's payload to another node. */
  send(peer: string, response: ServerResponse, id: string, slot: number, from: number): Promise<void> {
    return this.#sender.send(peer, response, ObjectRef.parse(`plasmid:${id}@${slot}`), from);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#ready.stop();
    await this.#fetcher.stop();
    await this.#updating.wait();
    this.#peers.close();
    await this.#directory.close().catch(() => undefined);
    this.#store.internals.node.leave();
    this.#store.close();
  }

  async #start(): Promise<void> {
    const { address, cluster, directory: url, name, authority } = this.#settings;
    const { capacity, used } = this.#store.stats();
    const node = {
      id: this.number,
      epoch: randomBytes(12).toString("hex"),
      name,
      address,
      version: PROTOCOL_VERSION,
      capacity,
      used,
    };
    this.#directory = await Directory.connect({
      url,
      cluster,
      node,
      ...(authority !== undefined && url.startsWith("rediss:") && { tls: { ca: authority } }),
      onJoined: other => {
        this.#names.set(other.id, other.name);
        this.#peers.joined(other);
        this.#held.reset(other.id);
      },
      onLeft: other => this.#left(other),
      onReturned: () => {
        for (const { id } of this.#directory?.nodes() ?? []) if (id !== this.number) this.#held.reset(id);
      },
      onActorLost: name => this.onActorLost(name),
      onNameLost: name => {
        this.#published.delete(name);
        this.#log("published name taken over by another node", name);
      },
    });
    this.#peers.use(this.#directory);
    for (const { words, bytes } of this.#store.internals.node.copies()) this.#copies.add(words, bytes);
    this.#store.internals.node.onSpaceNeeded(() => this.#askForCollections());
    this.#fetcher.run().catch(error => this.#log("fetcher stopped", error));
    this.#timer = startInterval(() => void this.#update(), REFERENCE_UPDATE_INTERVAL_MS);
  }

  // Asks peers to collect garbage when this store is full. Their unreachable refs may be keeping objects alive here.
  #askForCollections(): void {
    if (now() - this.#collectedAt < COLLECTION_REQUEST_INTERVAL_MS) return;
    this.#collectedAt = now();
    for (const node of this.#exported.counts().keys())
      this.#peers.send(node, "/v1/cluster/collect", null).catch(() => undefined);
  }

  #left(node: ClusterNode): void {
    this.#peers.left(node);
    this.#forgetLater(node.id, now());
  }

  #forgetLater(node: string, since: number): void {
    const forget = () => {
      if (this.#isStopped || this.#peers.isAlive(node)) return;
      // A node that still sends messages has only lost its directory connection, and is likely to return.
      if ((this.#lastMessageAt.get(node) ?? 0) > since) return this.#forgetLater(node, now());
      this.#forget(node);
    };
    startTimeout(forget, timeouts.nodeGoneMs);
  }

  // Drops the state of silent nodes that the directory does not list. A node cut off from the directory can request
  // objects after it was reported as having left, and no second report would clean up after it.
  #forgetUnlisted(): void {
    for (const [node, messageAt] of this.#lastMessageAt)
      if (now() - messageAt >= timeouts.nodeGoneMs && this.#peers.isGone(node, messageAt)) this.#forget(node);
  }

  #forget(node: string): void {
    this.#lastMessageAt.delete(node);
    this.#exported.forget(node);
    this.#held.forget(node);
    this.#notices.forget(node);
  }

  async #update(): Promise<void> {
    if (this.#updating.count > 0) return;
    this.#updating.add();
    try {
      const { used, freedTotal, evictedTotal } = this.#store.stats();
      this.#directory.update({ used });
      this.#forgetUnlisted();
      for (const [node, refs] of this.#exported.update(freedTotal)) this.#notices.add(node, refs);
      this.#notices.send();
      this.#copies.update();
      this.#published.update(freedTotal + evictedTotal);
      await this.#held.update();
    } catch (error) {
      this.#log("updating remote references failed", error);
    } finally {
      this.#updating.done();
    }
  }

  #ownRefs(refs: Uint32Array): Uint32Array {
    const isOwn = (_: number, at: number) => refs[at - (at % REF_WORDS)] !== 0;
    return refs.every(isOwn) ? refs : refs.filter(isOwn);
  }
}

import { randomBytes } from "node:crypto";
import { now, sleep, startInterval, type Timeout } from "../base/clock.ts";
import { StoreDestroyedError } from "../base/errors.ts";
import { timeouts } from "../base/timeouts.ts";
import { WaitGroup } from "../base/wait-group.ts";
import { ObjectRef, parsedOriginOf } from "../object/ref.ts";
import { decodeMessage } from "../rpc/encoding.ts";
import { attachmentOf, gateOf, nodeAccessOf, refsOf } from "../store/access.ts";
import { openMessages, type Store } from "../store/store.ts";
import { type CloseOptions, Directory } from "./directory/directory.ts";
import type { MembershipEvent } from "./directory/members.ts";
import { MembershipLog } from "./directory/membership-log.ts";
import type { ClusterNode, NodeState } from "./directory/node.ts";
import type { NodeParts } from "./drain/parts.ts";
import type { RequestOptions } from "./link/link-client.ts";
import { LinkServer, type SignedRequest } from "./link/link-server.ts";
import { PROTOCOL_VERSION } from "./link/protocol.ts";
import { Fetcher, type FetcherStats } from "./objects/fetching/fetcher.ts";
import { MovedObjects } from "./objects/moves/moved-objects.ts";
import { adoptParts, Orphans } from "./objects/moves/orphans.ts";
import { PublishedNames } from "./objects/names/published-names.ts";
import { SavedNames } from "./objects/names/saved-names.ts";
import { Departures } from "./objects/peers/departures.ts";
import { LockedNodes } from "./objects/peers/locked-nodes.ts";
import { Peers } from "./objects/peers/peers.ts";
import { Traffic, type TrafficBytes } from "./objects/peers/traffic.ts";
import { wordsOfRef } from "./objects/ref-key.ts";
import { ReferenceUpdates } from "./objects/reference-updates.ts";
import { Copies } from "./objects/references/copies.ts";
import { ExportedObjects } from "./objects/references/exported-objects.ts";
import { FreedNotices } from "./objects/references/freed-notices.ts";
import { HeldReferences } from "./objects/references/held-references.ts";
import { askPresence } from "./objects/serving/locations.ts";
import { ObjectReader } from "./objects/serving/object-reader.ts";
import { ObjectService } from "./objects/serving/object-service.ts";
import { ReadyNotices } from "./objects/serving/ready-notices.ts";
import { type ClusterSettings, type ErrorLog } from "./settings.ts";
import { COLLECTION_REQUEST_INTERVAL_MS, MIN_RENEWAL_INTERVAL_MS, REFERENCE_UPDATE_INTERVAL_MS } from "./timeouts.ts";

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
  readonly #moved: MovedObjects;
  readonly #orphans: Orphans;
  readonly #notices: FreedNotices;
  readonly #ready: ReadyNotices;
  readonly #copies: Copies;
  readonly #published: PublishedNames;
  readonly #savedNames: SavedNames;
  readonly #updates: ReferenceUpdates;
  readonly #fetcher: Fetcher;
  readonly #reader: ObjectReader;
  readonly #departures: Departures;
  readonly #traffic = new Traffic();
  /** This node's id, as used in refs. */
  readonly number: string;
  readonly locked: LockedNodes;
  readonly objects: ObjectService;
  /** Authenticates requests from peers. */
  readonly link: LinkServer;
  /** Called when another node has claimed one of this node's actor names. */
  onActorLost: (name: string) => void = () => undefined;
  readonly #log: ErrorLog;
  #directory!: Directory;
  #timer: Timeout | undefined;
  readonly #updating = new WaitGroup();
  /** When this node last received or sent a garbage collection request. */
  #collectedAt = Number.NEGATIVE_INFINITY;
  /** Display names by id of all nodes seen so far. */
  readonly #names = new Map<string, string>();
  readonly #membershipListeners = new Set<(event: MembershipEvent) => void>();

  private constructor(store: Store, savedNames: SavedNames, settings: ClusterSettings, log: ErrorLog) {
    const access = nodeAccessOf(store);
    access.join();
    // The server logs a stuck lock.
    access.lock.enable({ failed: error => log("postponed work failed", error) });
    this.number = access.number!;
    this.#store = store;
    this.#savedNames = savedNames;
    this.#settings = settings;
    this.#log = log;
    const { secret, authority } = settings;
    this.#peers = new Peers(access, { node: this.number, secret, authority });
    this.locked = new LockedNodes(this.#peers);
    this.#exported = new ExportedObjects(access);
    this.#held = new HeldReferences(access, this.#peers);
    this.#moved = new MovedObjects(store, this.#peers, this.#held);
    this.#orphans = new Orphans(access, this.#peers, this.#moved);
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
    const followers = {
      held: this.#held,
      exported: this.#exported,
      notices: this.#notices,
      copies: this.#copies,
      moved: this.#moved,
      orphans: this.#orphans,
      published: this.#published,
    };
    this.#updates = new ReferenceUpdates(access, followers, (settings.restartGraceMs ?? 0) + timeouts.peerPinMs);
    const capacity = () => store.stats().capacity;
    this.#fetcher = new Fetcher(
      access,
      this.#peers,
      this.#held,
      this.#moved,
      this.#copies,
      this.#traffic,
      capacity,
      log,
    );
    this.#reader = new ObjectReader(store, this.#exported, settings.convertInThread);
    this.objects = new ObjectService({
      store,
      exported: this.#exported,
      copies: this.#copies,
      ready: this.#ready,
      reader: this.#reader,
      fetcher: this.#fetcher,
      traffic: this.#traffic,
    });
    this.#departures = new Departures(this.#peers, node => this.#forget(node));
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
      const service = new NodeService(store, new SavedNames(name, directory, settings.cluster, log), settings, log);
      await service.#start();
      return service;
    } catch (error) {
      store.close();
      throw error;
    }
  }

  /** The store, in a mode that reads values without decoding them. */
  get messages(): Store {
    return this.#store;
  }

  get isDirectoryAvailable(): boolean {
    return this.#directory.isAvailable;
  }

  /** Resolves once the list of nodes has been refreshed at or after `time`, or the directory is unavailable. */
  async listSince(time: number): Promise<void> {
    while (this.isDirectoryAvailable && !this.#directory.isListedSince(time)) await sleep(MIN_RENEWAL_INTERVAL_MS);
  }

  /** The directory's registry of actor names. */
  get actorNames(): Pick<Directory, "claimActor" | "releaseActor" | "nodeOfActor"> {
    return this.#directory;
  }

  /** Direct access to the directory's server, for the task queue. */
  get redis(): Pick<Directory, "openConnection" | "prefix"> {
    return this.#directory;
  }

  get secret(): string {
    return this.#settings.secret;
  }

  get parts(): NodeParts {
    return {
      node: this,
      store: this.#store,
      peers: this.#peers,
      moved: this.#moved,
      reader: this.#reader,
      published: this.#published,
    };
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
    return this.#peers.ids();
  }

  /** How long this node may be silent before the others count it as dead, in milliseconds. */
  get nodeTimeoutMs(): number {
    return this.#directory.timeoutMs;
  }

  /** The directory's record of a live node, which may be this one. */
  recordOf(node: string): ClusterNode | undefined {
    return this.#directory.node(node);
  }

  /** A node's state. "gone" also covers a node that has joined too recently to be listed here. */
  stateOf(node: string): NodeState | "gone" {
    return this.recordOf(node)?.state ?? "gone";
  }

  /** Publishes a change of this node's record at once. */
  announce(changes: Partial<Pick<ClusterNode, "state" | "tasks">>): void {
    this.#directory.update(changes);
  }

  /** Calls `listener` when another node joins, changes or leaves. Returns a function that removes the listener. */
  onMembership(listener: (event: MembershipEvent) => void): () => void {
    this.#membershipListeners.add(listener);
    return () => void this.#membershipListeners.delete(listener);
  }

  /** Whether any peer needs this local object. */
  isNeeded(ref: ObjectRef): boolean {
    return this.neededBy(ref).length > 0;
  }

  /** The peers that need this local object. */
  neededBy(ref: ObjectRef): string[] {
    return this.#exported.neededBy(ref);
  }

  /** Tells the nodes of remote objects at once that this node needs them. Never rejects: a later update makes up. */
  reportNeeded(refs: readonly ObjectRef[]): Promise<void> {
    return this.#held.during(nodeAccessOf(this.#store).remoteWords(refs), async () => undefined);
  }

  /** Pins local objects until the next server of this store has learned which of them the peers need. */
  pinForNextServer(refs: readonly ObjectRef[]): void {
    gateOf(this.#store).run(() => {
      for (const ref of refs) nodeAccessOf(this.#store).track(wordsOfRef(ref), true);
    });
  }

  /** Asks local processes to run a GC, since their unreachable refs may pin objects on a peer whose store is full. */
  collect(): void {
    this.#collectedAt = now();
    nodeAccessOf(this.#store).collectAll();
  }

  /** A node's display name, even if it has left. */
  nameOf(node: string): string {
    return this.#names.get(node) ?? node;
  }

  /** Sets a hook for objects that were lost. If it returns true, it will recover the object or fail its readers. */
  explainLosses(explain: (words: ArrayLike<number>) => boolean): void {
    this.#fetcher.explainLoss = explain;
  }

  /** Lets fetches wait for space for as long as `check` returns true. */
  expectSpaceWhile(check: () => boolean): void {
    this.#fetcher.expectsSpace = check;
  }

  /** Sends a message to a peer and returns the reply. @throws (rejects) NodeUnavailableError, LinkError */
  request(node: string, path: string, message: unknown, options?: RequestOptions): Promise<unknown> {
    return this.#peers.send(node, path, message, options);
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
    const ref = refsOf(this.#store).parse(text);
    const { node, slot } = parsedOriginOf(ObjectRef.parse(text)) ?? refsOf(this.#store).originOf(ref)!;
    const copies = await this.#directory.holders(text.slice(8, 40));
    const ask = async (other: string) => {
      const refs = Uint32Array.of(other === node ? slot : 0, ref.a, ref.b, ref.c, ref.d);
      const presence =
        other === this.number ? this.objects.presence({ refs }) : await askPresence(this.#peers, other, refs);
      return [other, presence] as const;
    };
    const presences = new Map(await Promise.all([this.number, ...this.peerIds].map(ask)));
    const home = presences.get(node) === "ended" ? [] : [node];
    const here = this.#store.contains(ref) ? [this.number] : [];
    const unlisted = presences.keys().filter(other => presences.get(other) === "unlisted");
    const listed = copies.map(({ id }) => id).filter(other => presences.get(other) !== "ended");
    return [...new Set([...home, ...here, ...listed, ...unlisted])];
  }

  /** Publishes a cluster-wide name. @throws NameTakenError, DirectoryUnavailableError */
  async publish(name: string, text: string, replace: boolean): Promise<void> {
    ObjectRef.parse(text);
    await this.#published.beforePublish(name);
    await this.#directory.publish(name, text, { replace });
    this.#published.add(name, text);
  }

  /** Removes a published name. Returns false if this node has not published it. */
  async unpublish(name: string): Promise<boolean> {
    this.#published.delete(name);
    return await this.#directory.unpublish(name);
  }

  /** Returns the ref published under `name`, or undefined. Given a signal, waits while the answer is `known`. */
  async lookUp(name: string, signal?: AbortSignal, known?: string): Promise<string | undefined> {
    if (signal === undefined) return await this.#directory.lookUp(name);
    try {
      return await this.#directory.waitFor(name, signal, known);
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
    this.#departures.recordMessage(peer);
  }

  /** Leaves the cluster. With a grace period, all nodes and local programs wait that long for the next server. */
  async stop({ restartGraceMs = 0 }: CloseOptions = {}): Promise<void> {
    this.#departures.stop();
    this.#timer?.cancel();
    this.#ready.stop();
    await this.#fetcher.stop();
    await this.#updating.wait();
    this.#peers.close();
    this.#updates.renewPins();
    const access = nodeAccessOf(this.#store);
    const isRestarting = restartGraceMs > 0 && access.leaveForRestart(restartGraceMs);
    if (isRestarting)
      this.#savedNames.save(this.#directory.publishedNames, this.#directory.nameHistory, restartGraceMs);
    await this.#directory.close(isRestarting ? { restartGraceMs } : {}).catch(() => undefined);
    if (!isRestarting) access.lock.run(() => this.#store.closed || access.leave());
    this.#store.close();
  }

  async #start(): Promise<void> {
    const { address, cluster, directory: url, name, authority, certificate } = this.#settings;
    const { capacity, used } = this.#store.stats();
    const node: ClusterNode = {
      id: this.number,
      epoch: randomBytes(12).toString("hex"),
      name,
      address,
      version: PROTOCOL_VERSION,
      capacity,
      used,
      state: "active",
      tasks: this.#settings.tasks,
      place: this.#settings.place,
    };
    await this.#updates.start();
    const membershipLog = new MembershipLog(this.#settings.logEvent);
    this.#directory = await Directory.connect({
      url,
      cluster,
      node,
      tls: { ca: authority, client: certificate },
      timeoutMs: this.#settings.nodeTimeoutMs,
      ...this.#savedNames.read(),
      onMembership: event => {
        membershipLog.membership(event);
        this.#membershipChanged(event);
      },
      onContact: event => {
        membershipLog.contact(event);
        if (event.type !== "returned") return;
        for (const { id } of this.#directory?.nodes() ?? []) if (id !== this.number) this.#held.reset(id);
      },
      onActorLost: name => this.onActorLost(name),
      onNameLost: name => {
        this.#published.delete(name);
        this.#log("published name taken over by another node", name);
      },
    });
    this.#peers.use(this.#directory);
    this.#savedNames.delete();
    for (const [name, text] of this.#directory.adoptedNames) this.#published.add(name, text);
    for (const { words, bytes } of nodeAccessOf(this.#store).copies()) this.#copies.add(words, bytes);
    attachmentOf(this.#store).gc.onRequest = isHint => {
      // Other nodes would run full collections, which are only for a writer that waits.
      if (!isHint) this.#askForCollections();
    };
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

  #membershipChanged(event: MembershipEvent): void {
    if (event.type === "joined") this.#joined(event.node);
    if (event.type === "left") this.#left(event.node);
    this.#fetcher.retryAll();
    for (const listener of this.#membershipListeners) listener(event);
  }

  #joined(node: ClusterNode): void {
    this.#names.set(node.id, node.name);
    this.#peers.joined(node);
    this.#held.reset(node.id);
  }

  #left(node: ClusterNode): void {
    this.#peers.left(node);
    this.#orphans.nodeLeft(node.id);
    this.#departures.left(node.id);
  }

  #forget(node: string): void {
    this.#exported.forget(node);
    this.#held.forget(node);
    this.#notices.forget(node);
    this.#moved.forget(node);
    adoptParts(this.#store, node).catch(error => this.#log("adopting parts failed", error));
  }

  async #update(): Promise<void> {
    if (this.#updating.count > 0) return;
    const lock = gateOf(this.#store);
    this.#updating.add();
    try {
      this.#updates.renewPins();
      this.#departures.update();
      if (lock.error !== undefined) return this.locked.announce(this.peerIds);
      this.#directory.update({ used: this.#store.stats().used });
      await this.#updates.run(() => (this.isDirectoryAvailable ? this.peerIds : undefined));
    } catch (error) {
      if (error instanceof StoreDestroyedError) await this.#leaveWithoutStore();
      else if (!lock.catches(error)) this.#log("updating remote references failed", error);
    } finally {
      this.#updating.done();
    }
  }

  // The others then recompute this node's results and take back their tasks, instead of waiting for it.
  async #leaveWithoutStore(): Promise<void> {
    this.#timer?.cancel();
    this.#settings.logEvent("left the cluster", { reason: "its store was destroyed" });
    await this.#directory.close();
  }
}

import { randomBytes } from "node:crypto";
import { WaitGroup } from "../base/async/wait-group.ts";
import { LockTimeoutError, StoreDestroyedError } from "../base/errors.ts";
import { timeouts } from "../base/timeouts.ts";
import { now, startInterval, type Timeout } from "../runtime/time/clock.ts";
import { attachmentOf, gateOf, nodeAccessOf } from "../store/access.ts";
import { openMessages, type Store } from "../store/store.ts";
import { OWN_RELEASE } from "../tasks/protocol/release.ts";
import { type CloseOptions, Directory } from "./directory/directory.ts";
import { MembershipLog } from "./directory/membership-log.ts";
import type { ClusterNode } from "./directory/node.ts";
import { LinkServer } from "./link/link-server.ts";
import { Fetcher } from "./objects/fetching/fetcher.ts";
import { MovedObjects } from "./objects/moves/moved-objects.ts";
import { adoptParts, Orphans } from "./objects/moves/orphans.ts";
import { PublishedNames } from "./objects/names/published-names.ts";
import { SavedNames } from "./objects/names/saved-names.ts";
import { Departures } from "./objects/peers/departures.ts";
import { LockedNodes } from "./objects/peers/locked-nodes.ts";
import { Peers } from "./objects/peers/peers.ts";
import { Traffic, type TrafficBytes } from "./objects/peers/traffic.ts";
import { ReferenceUpdates } from "./objects/reference-updates.ts";
import { Copies } from "./objects/references/copies.ts";
import { ExportedObjects } from "./objects/references/exported-objects.ts";
import { FreedNotices } from "./objects/references/freed-notices.ts";
import { HeldReferences } from "./objects/references/held-references.ts";
import { Locations } from "./objects/serving/locations.ts";
import { ObjectReader } from "./objects/serving/object-reader.ts";
import { ObjectService } from "./objects/serving/object-service.ts";
import { PayloadSender } from "./objects/serving/payload-sender.ts";
import { ReadyNotices } from "./objects/serving/ready-notices.ts";
import type { ClusterSettings, ErrorLog } from "./settings.ts";
import { COLLECTION_REQUEST_INTERVAL_MS, REFERENCE_UPDATE_INTERVAL_MS } from "./timeouts.ts";

/** A node as shown in status output. */
export interface NodeStatus extends ClusterNode, TrafficBytes {
  readonly isSelf: boolean;
  /** How many of this server's objects the listed node references or has copies of. */
  readonly references: number;
}

/** What the layers above may do with the cluster directory. */
type DirectoryAccess = Pick<
  Directory,
  "isAvailable" | "timeoutMs" | "update" | "reserveActor" | "releaseActor" | "nodeOfActor" | "openConnection" | "prefix"
>;

/** The local cluster node. It builds the components in `objects/`, updates them regularly, and joins the directory. */
export class NodeService {
  /** This node's id, as used in refs. */
  readonly number: string;
  /** The store, in a mode that reads values without decoding them. */
  readonly messages: Store;
  readonly secret: string;
  /** Called when another node has taken one of this node's actor names. */
  onActorLost: (name: string) => void = () => undefined;

  // Peers
  /** Authenticates requests from peers. */
  readonly link: LinkServer;
  readonly peers: Peers;
  readonly membershipLog = new MembershipLog((event, details) => this.#settings.logEvent(event, details));
  readonly departures: Departures;
  readonly locked: LockedNodes;
  readonly traffic = new Traffic();
  // References, moves and names
  readonly held: HeldReferences;
  readonly exported: ExportedObjects;
  readonly moved: MovedObjects;
  readonly names: PublishedNames;
  // Fetching and serving
  readonly fetcher: Fetcher;
  readonly reader: ObjectReader;
  readonly objects: ObjectService;
  readonly sender: PayloadSender;
  readonly locations: Locations;

  readonly #settings: ClusterSettings;
  readonly #log: ErrorLog;
  readonly #ready: ReadyNotices;
  readonly #copies: Copies;
  readonly #savedNames: SavedNames;
  readonly #updates: ReferenceUpdates;
  readonly #updating = new WaitGroup();
  #directory!: Directory;
  #timer: Timeout | undefined;
  /** When this node last received or sent a garbage collection request. */
  #collectedAt = Number.NEGATIVE_INFINITY;

  private constructor(store: Store, savedNames: SavedNames, settings: ClusterSettings, log: ErrorLog) {
    const access = nodeAccessOf(store);
    access.join();
    // The listener has no `stuck`, because the server already logs a stuck lock.
    gateOf(store).enable({ failed: error => log("postponed work failed", error) });
    const { secret, authority, restartGraceMs = 0 } = settings;
    this.number = access.number!;
    this.messages = store;
    this.secret = secret;
    this.#savedNames = savedNames;
    this.#settings = settings;
    this.#log = log;
    // The directory is connected last, once the components have read the store.
    const directory = () => this.#directory;

    const peers = new Peers({ node: this.number, secret, authority });
    this.link = new LinkServer({ node: this.number, secret });
    this.peers = peers;
    this.locked = new LockedNodes(peers);

    this.held = new HeldReferences(store, peers);
    this.exported = new ExportedObjects(store);
    this.moved = new MovedObjects(store, peers, this.held);
    this.names = new PublishedNames(store, directory);
    const { held, exported, moved, names, traffic } = this;
    const copies = new Copies(store, directory);
    const orphans = new Orphans(store, peers, moved);
    const notices = new FreedNotices(peers);
    const followers = { held, exported, notices, copies, moved, orphans, names };
    this.#copies = copies;
    this.#updates = new ReferenceUpdates(followers, restartGraceMs + timeouts.peerPinMs);

    this.fetcher = new Fetcher({ store, peers, held, moved, copies, traffic, log }, store.stats().capacity);
    this.reader = new ObjectReader(store, exported);
    this.#ready = new ReadyNotices(store, peers);
    this.objects = new ObjectService({ store, exported, moved, ready: this.#ready, reader: this.reader, traffic });
    this.sender = new PayloadSender(store, this.reader, traffic);
    this.locations = new Locations(store, peers, copies, directory);

    this.departures = new Departures(peers, node => {
      for (const component of [exported, held, notices, moved]) component.forget(node);
      gateOf(store)
        .retry(store => adoptParts(store, node))
        .catch(error => log("adopting parts failed", error));
    });
    peers.onMembership(({ type, node }) => {
      if (type === "joined") held.reset(node.id);
      if (type === "left") for (const component of [orphans, this.departures]) component.nodeLeft(node.id);
      this.fetcher.retryAll();
    });
  }

  /**
   * Joins the cluster. This process must be the store's server.
   *
   * @throws DirectoryUnavailableError, VersionError, and the errors of `Store.open`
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

  get directory(): DirectoryAccess {
    return this.#directory;
  }

  /** Asks local processes to run a GC, since their unreachable refs may pin objects on a peer whose store is full. */
  collect(): void {
    this.#collectedAt = now();
    attachmentOf(this.messages).gc.collectAll();
  }

  nodes(): NodeStatus[] {
    const counts = this.exported.counts();
    return this.#directory.nodes().map(node => ({
      ...node,
      isSelf: node.id === this.number,
      references: counts.get(node.id) ?? 0,
      ...this.traffic.with(node.id),
    }));
  }

  /** Leaves the cluster. With a grace period, all nodes and local programs wait that long for the next server. */
  async stop({ restartGraceMs = 0 }: CloseOptions = {}): Promise<void> {
    this.departures.stop();
    this.#timer?.cancel();
    this.#ready.stop();
    await this.fetcher.stop();
    await this.#updating.wait();
    this.peers.close();
    this.#updates.renewPins(this.messages);
    const isRestarting = restartGraceMs > 0 && nodeAccessOf(this.messages).leaveForRestart(restartGraceMs);
    if (isRestarting)
      this.#savedNames.save(this.#directory.publishedNames, this.#directory.nameHistory, restartGraceMs);
    await this.#directory.close(isRestarting ? { restartGraceMs } : {}).catch(() => undefined);
    if (!isRestarting) gateOf(this.messages).run(store => store.closed || nodeAccessOf(store).leave());
    this.messages.close();
  }

  async #start(): Promise<void> {
    const { address, cluster, directory: url, name, authority, certificate } = this.#settings;
    const { capacity, used } = this.messages.stats();
    const node: ClusterNode = {
      id: this.number,
      epoch: randomBytes(12).toString("hex"),
      name,
      address,
      release: OWN_RELEASE.release,
      capacity,
      used,
      state: "active",
      tasks: this.#settings.tasks,
      place: this.#settings.place,
    };
    await this.#updates.start(this.messages);
    this.#directory = await Directory.connect({
      url,
      cluster,
      node,
      tls: { ca: authority, client: certificate },
      timeoutMs: this.#settings.nodeTimeoutMs,
      ...this.#savedNames.read(),
      onMembership: event => {
        this.membershipLog.membership(event);
        this.peers.membershipChanged(event);
      },
      onContact: event => {
        this.membershipLog.contact(event);
        if (event.type !== "returned") return;
        for (const { id } of this.#directory?.nodes() ?? []) if (id !== this.number) this.held.reset(id);
      },
      onActorLost: name => this.onActorLost(name),
      onNameLost: name => {
        this.names.delete(name);
        this.#log("published name taken over by another node", name);
      },
    });
    this.peers.use(this.#directory);
    this.#savedNames.delete();
    for (const [name, text] of this.#directory.adoptedNames) this.names.add(name, text);
    for (const { ref, bytes } of nodeAccessOf(this.messages).copies()) this.#copies.add(ref, bytes);
    attachmentOf(this.messages).gc.onRequest = isHint => {
      // A request makes the peers run full collections, so send it only if a writer is waiting for space.
      if (!isHint) this.#askForCollections();
    };
    this.fetcher.run().catch(error => this.#log("fetcher stopped", error));
    this.#timer = startInterval(() => void this.#update(), REFERENCE_UPDATE_INTERVAL_MS);
  }

  // Asks peers to collect garbage when this store is full. Their unreachable refs may be keeping objects alive here.
  #askForCollections(): void {
    if (now() - this.#collectedAt < COLLECTION_REQUEST_INTERVAL_MS) return;
    this.#collectedAt = now();
    for (const node of this.exported.counts().keys())
      this.peers.send(node, "/v1/cluster/collect", null).catch(() => undefined);
  }

  async #update(): Promise<void> {
    if (this.#updating.count > 0) return;
    const lock = gateOf(this.messages);
    this.#updating.add();
    try {
      this.#updates.renewPins(this.messages);
      this.departures.update();
      if (lock.error !== undefined) return this.locked.announce();
      const update = (store: Store) => {
        this.#directory.update({ used: store.stats().used });
        const isListComplete = () => this.#directory.isAvailable && !this.#directory.foundEmpty;
        return this.#updates.run(store, () => (isListComplete() ? this.peers.ids() : undefined));
      };
      await lock.retry(update, { timeoutMs: 0 });
    } catch (error) {
      if (error instanceof StoreDestroyedError) await this.#leaveWithoutStore();
      else if (!(error instanceof LockTimeoutError)) this.#log("updating remote references failed", error);
    } finally {
      this.#updating.done();
    }
  }

  // Leaving at once lets the peers recompute this node's results and take back their tasks, instead of waiting for it.
  async #leaveWithoutStore(): Promise<void> {
    this.#timer?.cancel();
    this.#settings.logEvent("left the cluster", { reason: "its store was destroyed" });
    await this.#directory.close();
  }
}

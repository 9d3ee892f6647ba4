import type { IncomingMessage, ServerResponse } from "node:http";
import { hostname } from "node:os";
import { VersionError } from "../../base/errors.ts";
import { cacheNameOf } from "../../cache/entries.ts";
import { lineageFileOf } from "../../cluster/lineage/file.ts";
import { Lineage } from "../../cluster/lineage/lineage.ts";
import type { NodeService } from "../../cluster/node-service.ts";
import type { ErrorLog } from "../../cluster/settings.ts";
import { ClusterTasks } from "../../cluster/tasks/cluster-tasks.ts";
import { checkRequest, type TaskPath } from "../../cluster/tasks/task-messages.ts";
import { TaskNode } from "../../cluster/tasks/task-node.ts";
import { accept } from "../../rpc/accept.ts";
import { checkRequestLine, jsonLineOf, readJsonLines } from "../../rpc/json-lines.ts";
import { now } from "../../runtime/time/clock.ts";
import { directoryOf } from "../../store/admin/directory.ts";
import type { Store } from "../../store/store.ts";
import { ModuleRules } from "../../tasks/code/module-rules.ts";
import { ServedCode } from "../../tasks/code/served-code.ts";
import type { EndingActor } from "../../tasks/host/actors.ts";
import { TaskHost } from "../../tasks/host/task-host.ts";
import { findWorkerProgram, type WorkerProgram } from "../../tasks/process/child.ts";
import { workerVersionError } from "../../tasks/process/worker-version.ts";
import { thisNode } from "../../tasks/protocol/failure.ts";
import {
  type ClientExecutable,
  EXECUTABLE_HEADER,
  isClientRequest,
  RELEASE_HEADER,
  RESUBMITS_HEADER,
  type ServerWelcome,
} from "../../tasks/protocol/messages.ts";
import { canShareWith, describeMismatch, OWN_RELEASE } from "../../tasks/protocol/release.ts";
import { badRequest, HttpError } from "../http/http-error.ts";
import type { Log } from "../process/log.ts";
import { amountsOf, type ServeSettings } from "../settings/resolve.ts";
import { SettingsError } from "../settings/settings-error.ts";
import type { ServedStores } from "../stores/served-stores.ts";
import { ClientOutbox } from "./client-outbox.ts";
import { TaskJournal } from "./task-journal.ts";

/** Runs clients' tasks, with one TaskHost per served store. */
export class ServedTasks {
  readonly hosts = new Map<string, TaskHost>();
  readonly #stores: ServedStores;
  /** Undefined without workers. */
  readonly #code: ServedCode | undefined;
  readonly #scaleUpMs: number;
  /** The cluster's store, for handlers of peers' requests. They pass a LockTimeoutError on to the peer. */
  nodeStore: Store | undefined;
  #cluster: ClusterTasks | undefined;
  #taskNode: TaskNode | undefined;
  /** Undefined outside a cluster. */
  lineage: Lineage | undefined;
  readonly #outboxes = new Set<ClientOutbox>();
  readonly #ending = new AbortController();

  /**
   * Starts each store's workers.
   *
   * @throws SettingsError if a module directory is missing or contains an incompatible copy of this package
   */
  constructor(stores: ServedStores, settings: ServeSettings, log: Log) {
    const { workers, modules, allowCode, directory, cluster, resources, workerTasks, workerMemory } = settings;
    this.#stores = stores;
    this.#scaleUpMs = settings.scaleUpWait * 1000;
    const rules = rulesOf(modules, allowCode);
    if (workers === 0) return;
    this.#code = new ServedCode(rules, programOf(modules));
    thisNode.name = cluster === undefined ? undefined : (settings.nodeName ?? hostname());
    const options = {
      workers,
      directory: directoryOf({ directory }),
      served: this.#code,
      node: thisNode.name,
      resources: amountsOf(resources),
      ...(workerTasks > 0 && { maxTasksPerWorker: workerTasks }),
      maxWorkers: settings.maxProcesses || undefined,
      maxMemory: workerMemory,
      code: allowCode,
      forwardsLines: true,
      onOutput: log.relay.bind(log),
      ownsResults: true,
    };
    for (const name of stores.names) {
      // A cache is served to be inspected, so its workers start only on demand.
      const minWorkers = cacheNameOf(name) === undefined ? settings.minWorkers : 0;
      const write = (event: string, details: object) => log.write(event, { store: name, ...details });
      const host = new TaskHost(stores.get(name), { ...options, minWorkers, log: write });
      host.scheduler.history.journal = new TaskJournal(host.scheduler.history.origin);
      this.hosts.set(name, host);
    }
  }

  /** Returns a store's task host. @throws HttpError if the server runs no tasks for the store */
  of(store: string): TaskHost {
    const host = this.hosts.get(store);
    if (host !== undefined) return host;
    throw new HttpError(404, "ERR_PLASMID_TASKS", `this server runs no tasks for "${store}": start it with --workers`);
  }

  /** Returns a store's recent tasks. @throws HttpError if the server runs no tasks for the store */
  journalOf(store: string): TaskJournal {
    return this.of(store).scheduler.history.journal as TaskJournal;
  }

  /** Enables exchanging the store's tasks with other cluster nodes. */
  join(store: string, node: NodeService, log: ErrorLog): void {
    this.nodeStore = this.#stores.get(store);
    this.#taskNode = new TaskNode(node, log);
    const host = this.hosts.get(store);
    if (host === undefined) return;
    node.fetcher.receiver.expectsSpace = () => host.scheduler.state.usedSlots > host.scheduler.state.actorSlots;
    const deps = { node, store: this.nodeStore, host, code: this.#code!, log };
    this.#cluster = new ClusterTasks({ ...deps, scaleUpMs: this.#scaleUpMs }, this.#taskNode);
    host.join(this.#cluster);
  }

  /** Enables recomputing the store's lost results. Call it after `join`. */
  keepLineage(store: string, node: NodeService, { directory, lineageMemory }: ServeSettings, log: Log): void {
    const write = (event: string, details?: Record<string, unknown>) => log.write(event, details);
    const file = lineageFileOf(store, directory);
    const deps = { node, store: this.#stores.get(store), log: write, file, maxBytes: lineageMemory };
    this.lineage = new Lineage(deps, this.hosts.get(store), this.#code);
  }

  /** Why the other nodes of the cluster cannot work with this one. */
  get nodeProblem(): string | undefined {
    return this.#taskNode?.problem;
  }

  /** Handles a task message from a peer. @throws HttpError if this node runs no tasks; ClusterProtocolError */
  answer(path: TaskPath, peer: string, message: unknown): unknown {
    const handler = { ...this.#taskNode?.handlers, ...this.#cluster?.handlers }[path];
    if (handler === undefined) throw new HttpError(404, "ERR_PLASMID_TASKS", "this node runs no tasks");
    return handler(checkRequest(path, message) as never, peer, this.nodeStore!) ?? null;
  }

  /**
   * Serves the task requests of one client, until it disconnects or the server stops.
   *
   * @throws (rejects) HttpError if the client has another sharing number
   */
  async connect(store: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    checkRelease(request);
    const host = this.of(store);
    const executable = executableOf(request);
    // The client may have started after an edit.
    this.#code!.expire();
    const connection = accept(response, this.#ending.signal);
    const outbox = new ClientOutbox(connection);
    this.#outboxes.add(outbox);
    const { send } = outbox;
    const owner = host.clients.add({ send, resubmits: RESUBMITS_HEADER in request.headers, executable });
    const isJoining = host.welcome.isNode && this.#cluster === undefined;
    connection.write(
      jsonLineOf({ ...host.welcome, ...OWN_RELEASE, ...(isJoining && { isJoining }) } satisfies ServerWelcome),
    );
    const receive = (message: unknown) => {
      if (!isClientRequest(message)) throw new TypeError("invalid task request");
      outbox.setUnhurried("isUnhurried" in message);
      host.requests.receive(message, outbox, owner);
    };
    const read = readJsonLines(receive, checkRequestLine);
    connection.read(chunk => {
      try {
        read(chunk);
      } catch (error) {
        if (error instanceof RangeError)
          connection.write(jsonLineOf({ error: { code: "ERR_PLASMID_BODY", message: error.message } }));
        throw error;
      }
    });
    await connection.closed;
    this.#outboxes.delete(outbox);
    host.disconnect(owner);
  }

  /** Takes no more tasks from other nodes, and returns those that have not started. See `remaining`. */
  drain(): void {
    this.#cluster?.setDraining(true);
  }

  /** Takes tasks again after `drain`. */
  resume(): void {
    this.#cluster?.setDraining(false);
  }

  /** The number of unfinished tasks, or 1 if there is none but a report to another node is still under way. */
  get remaining(): number {
    const count = this.hosts.values().reduce((sum, { scheduler }) => sum + scheduler.count, 0);
    return Math.max(count, Number(this.#cluster?.isQuiet === false));
  }

  get actors(): EndingActor[] {
    const actors = [...this.hosts.values()].flatMap(host => host.actors);
    return actors.map(({ id, type, name, isDetached }) => ({ id, type, name, isDetached }));
  }

  async displaced(): Promise<EndingActor[]> {
    return (await this.#cluster?.displaced()) ?? [];
  }

  /** Like `drain`, but also cancels queued tasks, and waits up to `ms` for running ones. */
  async stop(ms: number): Promise<void> {
    const end = now() + ms;
    this.lineage?.stopRecomputing();
    this.drain();
    await Promise.all([...this.hosts.values()].map(host => host.stop(ms)));
    this.#taskNode?.stop();
    await this.#cluster?.close(end);
    this.lineage?.stop();
    for (const outbox of this.#outboxes) outbox.flush();
    this.#ending.abort();
  }
}

/** @throws HttpError */
function checkRelease({ headers }: IncomingMessage): void {
  const [sharing = 0, release, pid] = (headers[RELEASE_HEADER] as string | undefined)?.split(" ") ?? [];
  const client = { sharing: Number(sharing), release };
  if (canShareWith(client)) return;
  const who = pid === undefined ? "the client" : `the client, process ${pid},`;
  throw new HttpError(400, "ERR_PLASMID_VERSION", describeMismatch(who, client, `the server, process ${process.pid}`));
}

/** @throws HttpError */
function executableOf({ headers }: IncomingMessage): ClientExecutable | undefined {
  if (headers[EXECUTABLE_HEADER] === undefined) return undefined;
  const [version, builtAt] = String(headers[EXECUTABLE_HEADER]).split(" ");
  if (Number.isFinite(Number(builtAt))) return { version: version!, builtAt: Number(builtAt) };
  throw badRequest(`the header ${EXECUTABLE_HEADER} must hold a version and a time`);
}

/** Fails like the constructor of `ServedTasks`, but needs no open store. */
export function checkModules({ workers, modules, allowCode }: ServeSettings): void {
  rulesOf(modules, allowCode);
  if (workers > 0) programOf(modules);
}

function rulesOf(modules: readonly string[], allowCode: boolean): ModuleRules {
  try {
    return new ModuleRules(modules, allowCode);
  } catch (error) {
    throw new SettingsError(`a --modules directory cannot be read: ${(error as Error).message}`);
  }
}

function programOf(modules: readonly string[]): WorkerProgram {
  try {
    const program = findWorkerProgram(modules);
    const versionError = workerVersionError(program);
    if (versionError !== undefined) throw versionError;
    return program;
  } catch (error) {
    throw error instanceof VersionError ? new SettingsError(`${error.code}: ${error.message}`) : error;
  }
}

import type { RequestListener } from "node:http";
import packageJson from "../../package.json" with { type: "json" };
import { messageFor } from "../base/advice.ts";
import { now } from "../base/clock.ts";
import { WaitGroup } from "../base/wait-group.ts";
import { loadArrow } from "../forms/arrow.ts";
import { Bodies } from "./bodies.ts";
import type { ServerContext, ServerRoute } from "./context.ts";
import { EventFeeds } from "./event-feeds.ts";
import { Housekeeping } from "./housekeeping.ts";
import { sendContinue } from "./http/body.ts";
import { checkAccess, checkSender, type Guard } from "./http/guard.ts";
import { httpErrorOf, stoppingError } from "./http/http-error.ts";
import { checkFraming, normalizeTarget } from "./http/message.ts";
import { openApi } from "./http/openapi.ts";
import { Router } from "./http/router.ts";
import { sendError, sendJson } from "./http/send.ts";
import { StallWatch } from "./http/stall-watch.ts";
import { joinCluster } from "./joining.ts";
import { type Listener, listenOnSocket, listenOnTcp } from "./listeners.ts";
import { LockWatch } from "./lock-watch.ts";
import type { Log } from "./log.ts";
import { PAGE_ROUTES } from "./page/routes.ts";
import { CLUSTER_ROUTES } from "./routes/cluster.ts";
import { HEALTH_ROUTES } from "./routes/health.ts";
import { METRICS_ROUTE } from "./routes/metrics.ts";
import { NODE_ROUTES } from "./routes/nodes.ts";
import { OBJECT_ROUTES } from "./routes/objects.ts";
import { PREVIEW_ROUTE } from "./routes/preview.ts";
import { HEAP_ROUTE, PROCESSES_ROUTE, STORE_ROUTES } from "./routes/stores.ts";
import { TASK_ROUTES } from "./routes/tasks.ts";
import { ServedStores } from "./served-stores.ts";
import { applyReloadable, type ServeSettings } from "./settings/resolve.ts";
import { ServedTasks } from "./tasks/served-tasks.ts";
import { SHUTDOWN_TIMEOUT_MS } from "./timeouts.ts";

const OPENAPI_ROUTE: ServerRoute = {
  method: "GET",
  path: "/v1/openapi.json",
  about: "Returns this OpenAPI document.",
  access: null,
  answers: { 200: "an OpenAPI 3.1 document" },
  handle: ({ response }) => sendJson(response, 200, openApi(ROUTES, packageJson.version)),
};

export const ROUTES: readonly ServerRoute[] = [
  ...HEALTH_ROUTES,
  METRICS_ROUTE,
  OPENAPI_ROUTE,
  ...STORE_ROUTES,
  ...OBJECT_ROUTES,
  HEAP_ROUTE,
  PREVIEW_ROUTE,
  PROCESSES_ROUTE,
  ...TASK_ROUTES,
  ...CLUSTER_ROUTES,
  ...NODE_ROUTES,
  ...PAGE_ROUTES,
];

/** A running `plasmid serve`. */
export class PlasmidServer {
  readonly #log: Log;
  readonly #router: Router<ServerContext>;
  readonly #context: ServerContext;
  readonly #locks: LockWatch;
  readonly #listeners: Listener[] = [];
  readonly #running = new WaitGroup();
  readonly #stopping = new AbortController();

  private constructor(settings: ServeSettings, log: Log, routes: readonly ServerRoute[]) {
    this.#log = log;
    this.#router = new Router(routes);
    const housekeeping = new Housekeeping(settings, log);
    this.#locks = new LockWatch(store => housekeeping.probe(store));
    const stores = new ServedStores(settings, log, this.#locks);
    this.#context = {
      settings,
      stores,
      tasks: tasksOf(stores, settings),
      stalls: new StallWatch(settings.stallTimeout),
      bodies: new Bodies(),
      feeds: new EventFeeds(),
      housekeeping,
      startedMs: Date.now(),
      node: undefined,
      stopping: this.#stopping.signal,
    };
  }

  /** Opens the stores, and listens. @throws SettingsError, and the errors of `Store.open` */
  static async start(settings: ServeSettings, log: Log, routes = ROUTES): Promise<PlasmidServer> {
    await loadArrow();
    const server = new PlasmidServer(settings, log, routes);
    try {
      const handle = (guard: Guard) => server.#handler(guard);
      server.#listeners.push(await listenOnSocket(settings, handle));
      if (settings.listen !== undefined) {
        server.#listeners.push(await listenOnTcp({ ...settings, listen: settings.listen }, handle));
      }
      server.#context.housekeeping.start();
      if (settings.cluster !== undefined) {
        const node = await joinCluster(settings, server.#listeners.at(-1)!, log);
        server.#context.node = node;
        const report = (what: string, reason: unknown) => log.write(what, { reason: String(reason) });
        server.#context.tasks.join(settings.stores[0]!, node, report);
      }
    } catch (error) {
      // Stop the task workers, which would otherwise keep the process alive.
      await server.#context.tasks.stop(0);
      server.#context.stores.removeCreated();
      server.#close();
      throw error;
    }
    return server;
  }

  get addresses(): string[] {
    return this.#listeners.map(({ address }) => address);
  }

  /**
   * Reloads the tokens, certificate and reloadable settings without interrupting requests. Returns the changed settings
   * that need a restart.
   *
   * @throws (rejects) SettingsError, leaving everything unchanged
   */
  async reload(next: ServeSettings): Promise<string[]> {
    if (this.#stopping.signal.aborted) return [];
    const { settings, housekeeping } = this.#context;
    for (const listener of this.#listeners) await listener.reload(next.allowHost);
    const needRestart = applyReloadable(settings, next);
    housekeeping.reload();
    return needRestart;
  }

  /** Rejects new requests and waits up to 10 seconds for running ones. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    const end = now() + SHUTDOWN_TIMEOUT_MS;
    await this.#context.tasks.stop(SHUTDOWN_TIMEOUT_MS);
    await this.#running.wait(end - now());
    await this.#context.node?.stop();
    this.#close();
  }

  #close(): void {
    this.#stopping.abort();
    this.#context.housekeeping.stop();
    for (const listener of this.#listeners) listener.close();
    this.#context.feeds.stop();
    this.#context.stalls.stop();
    this.#context.stores.close();
  }

  #handler(guard: Guard): RequestListener {
    return async (request, response) => {
      // Handle pipelined requests one at a time. A client could send thousands and read nothing, and the responses
      // would pile up in memory.
      if (response.socket === null) await new Promise(resolve => response.once("socket", resolve));
      this.#running.add();
      response.once("close", () => this.#running.done());
      response.setHeader("x-content-type-options", "nosniff");
      // A name can be rebound at any time, so caches must always revalidate.
      response.setHeader("cache-control", "no-cache");
      let store: string | undefined;
      try {
        checkFraming(request);
        normalizeTarget(request);
        checkSender(request, guard);
        const { route, path, query } = this.#router.find(request);
        if (route.access !== null) {
          checkAccess(request, guard, route.access);
          if (this.#stopping.signal.aborted) throw stoppingError();
        }
        store = path.store;
        if (store !== undefined) this.#locks.check(store);
        // PUT handlers send 100 Continue themselves, after checking that the body fits.
        if (route.method !== "PUT") sendContinue(request);
        await route.handle({ context: this.#context, request, response, path, query });
      } catch (error) {
        if (store !== undefined) this.#locks.recordError(store, error);
        const httpError = httpErrorOf(error);
        if (httpError.status === 500)
          this.#log.write("request failed", { method: request.method, url: request.url, reason: String(error) });
        // Reword the error's advice for HTTP users, except on cluster routes: their client is this library itself.
        const isOwn = request.url?.startsWith("/v1/cluster");
        sendError(response, httpError, isOwn ? httpError.message : messageFor(httpError, "http"));
      }
    };
  }
}

function tasksOf(stores: ServedStores, settings: ServeSettings): ServedTasks {
  try {
    return new ServedTasks(stores, settings);
  } catch (error) {
    stores.removeCreated();
    stores.close();
    throw error;
  }
}

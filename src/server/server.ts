import type { RequestListener } from "node:http";
import { messageFor } from "../base/advice.ts";
import { WaitGroup } from "../base/async/wait-group.ts";
import { Drain } from "../cluster/drain/drain.ts";
import { loadArrow } from "../formats/arrow.ts";
import { now } from "../runtime/time/clock.ts";
import type { ServerContext, ServerRoute } from "./context.ts";
import { Bodies } from "./converters/bodies.ts";
import { Converters } from "./converters/converters.ts";
import { Housekeeping } from "./housekeeping/housekeeping.ts";
import { sendContinue } from "./http/body.ts";
import { authorize, checkSender, type Guard } from "./http/guard.ts";
import { httpErrorOf, stoppingError } from "./http/http-error.ts";
import { type Listener, listenOnSocket, listenOnTcp } from "./http/listeners.ts";
import { checkAcceptEncoding, checkFraming, normalizeTarget, stripBasePath } from "./http/message.ts";
import { checkParameters } from "./http/misspelt.ts";
import { openApi } from "./http/openapi.ts";
import { checkRun } from "./http/preconditions.ts";
import { Router } from "./http/router.ts";
import { sendError, sendJson } from "./http/send.ts";
import { StallWatch } from "./http/stall-watch.ts";
import { checkCanJoin, joinCluster } from "./joining.ts";
import { PAGE_ROUTES } from "./page/routes.ts";
import type { Log } from "./process/log.ts";
import { VERSION_INFO } from "./process/version.ts";
import { CHANNEL_ROUTES } from "./routes/channels.ts";
import { CLUSTER_ROUTES } from "./routes/cluster.ts";
import { DRAIN_ROUTES } from "./routes/drain.ts";
import { HEALTH_ROUTES } from "./routes/health.ts";
import { METRICS_ROUTE } from "./routes/metrics.ts";
import { NODE_ROUTES } from "./routes/nodes.ts";
import { OBJECT_ROUTES } from "./routes/objects.ts";
import { PREVIEW_ROUTE } from "./routes/preview.ts";
import { STOP_WORK_ROUTES } from "./routes/stop-work.ts";
import { STORE_ROUTES } from "./routes/stores.ts";
import { TASK_ROUTES } from "./routes/tasks.ts";
import { applyReloadable, type ServeSettings } from "./settings/resolve.ts";
import { SettingsError } from "./settings/settings-error.ts";
import { EventFeeds } from "./stores/event-feeds.ts";
import { ServedStores } from "./stores/served-stores.ts";
import { Snapshots } from "./stores/snapshots.ts";
import { checkModules, ServedTasks } from "./tasks/served-tasks.ts";

const OPENAPI_ROUTE: ServerRoute = {
  method: "GET",
  path: "/v1/openapi.json",
  about: "Returns this OpenAPI document.",
  access: null,
  answers: { 200: "an OpenAPI 3.1 document" },
  handle: ({ context, response }) =>
    sendJson(response, 200, openApi(ROUTES, VERSION_INFO.version, context.settings.basePath)),
};

export const ROUTES: readonly ServerRoute[] = [
  ...HEALTH_ROUTES,
  METRICS_ROUTE,
  OPENAPI_ROUTE,
  ...STORE_ROUTES,
  ...OBJECT_ROUTES,
  ...CHANNEL_ROUTES,
  PREVIEW_ROUTE,
  ...TASK_ROUTES,
  ...STOP_WORK_ROUTES,
  ...CLUSTER_ROUTES,
  ...DRAIN_ROUTES,
  ...NODE_ROUTES,
  ...PAGE_ROUTES,
];

/** A running `plasmid serve`. */
export class PlasmidServer {
  readonly #router: Router<ServerContext>;
  readonly #context: ServerContext;
  readonly #snapshots: Snapshots | undefined;
  readonly #listeners: Listener[] = [];
  readonly #running = new WaitGroup();
  readonly #stopping = new AbortController();

  private constructor(settings: ServeSettings, log: Log, routes: readonly ServerRoute[]) {
    this.#router = new Router(routes);
    const stores = new ServedStores(settings, log);
    const served = stores.names.map(name => stores.get(name));
    if (settings.snapshot !== undefined) this.#snapshots = new Snapshots(served, settings.snapshot, log);
    this.#context = {
      settings,
      log,
      stores,
      tasks: tasksOf(stores, settings, log),
      stalls: new StallWatch(settings.stallTimeout),
      bodies: new Bodies(),
      converters: new Converters(),
      feeds: new EventFeeds(),
      housekeeping: new Housekeeping(settings, log),
      startedMs: Date.now(),
      run: crypto.randomUUID(),
      node: undefined,
      drain: undefined,
      stopping: this.#stopping.signal,
    };
  }

  /** Opens the stores, and listens. @throws SettingsError, and the errors of `Store.open` */
  static async start(settings: ServeSettings, log: Log, routes = ROUTES): Promise<PlasmidServer> {
    checkBasePath(settings.basePath, routes);
    // Opening a store locks its earlier release out, so first check for what still runs that release.
    checkModules(settings);
    if (settings.cluster !== undefined) await checkCanJoin(settings);
    await loadArrow();
    const server = new PlasmidServer(settings, log, routes);
    try {
      await server.#snapshots?.load(settings.trustSnapshot);
      const handle = (guard: Guard) => server.#handler(guard);
      server.#listeners.push(await listenOnSocket(settings, handle));
      if (settings.listen !== undefined) {
        server.#listeners.push(await listenOnTcp({ ...settings, listen: settings.listen }, handle));
      }
      const { housekeeping } = server.#context;
      housekeeping.start();
      if (settings.cluster !== undefined) {
        const node = await joinCluster(settings, server.#listeners.at(-1)!, log);
        server.#context.node = node;
        server.#context.drain = new Drain(node, server.#context.tasks, (event, fields) => log.write(event, fields));
        const report = (what: string, reason: unknown) => log.write(what, { reason: String(reason) });
        server.#context.tasks.join(settings.stores[0]!, node, report);
        server.#context.tasks.keepLineage(settings.stores[0]!, node, settings, log);
      }
    } catch (error) {
      // Stop the task workers, which would otherwise keep the process alive.
      await server.#context.tasks.stop(0);
      server.#context.stores.removeCreated();
      server.#close();
      throw error;
    }
    server.#snapshots?.saveEvery(settings.snapshotEvery * 1000);
    return server;
  }

  get addresses(): string[] {
    return this.#listeners.map(({ address }) => address);
  }

  /**
   * Reloads the tokens, certificate and reloadable settings, and closes the requests of revoked tokens. Returns the
   * changed settings that need a restart.
   *
   * @throws (rejects) SettingsError, leaving everything unchanged
   */
  async reload(next: ServeSettings): Promise<string[]> {
    if (this.#stopping.signal.aborted) return [];
    const { settings, housekeeping } = this.#context;
    const needRestart: string[] = [];
    for (const listener of this.#listeners) needRestart.push(...(await listener.reload(next.allowHost)));
    needRestart.push(...applyReloadable(settings, next));
    housekeeping.reload();
    return needRestart;
  }

  /**
   * Rejects new requests and waits up to --shutdown-timeout for running ones. A node that is not drained announces its restart.
   *
   * @throws (rejects) the error of a last snapshot that failed
   */
  async stop(): Promise<void> {
    this.#stopping.abort();
    const { settings, tasks, node, drain } = this.#context;
    const end = now() + settings.shutdownTimeout * 1000;
    try {
      await tasks.stop(settings.shutdownTimeout * 1000);
      const isRetired = await drain?.stop(end - now());
      await this.#running.wait(end - now());
      await node?.stop({ restartGraceMs: isRetired ? 0 : Math.ceil(settings.restartGrace * 1000) });
    } finally {
      await Promise.resolve(this.#snapshots?.stop()).finally(() => this.#close());
    }
  }

  #close(): void {
    this.#stopping.abort();
    this.#context.housekeeping.stop();
    for (const listener of this.#listeners) listener.close();
    this.#context.converters.close();
    this.#context.feeds.stop();
    this.#context.stalls.stop();
    this.#context.stores.close();
  }

  #handler(guard: Guard): RequestListener {
    const { basePath } = this.#context.settings;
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
        stripBasePath(request, basePath);
        checkSender(request, guard);
        // Without the trailing slash, the page's relative URLs would resolve outside the prefix.
        if (basePath !== "" && request.url!.split("?", 1)[0] === basePath)
          return void response.writeHead(308, { location: `${basePath}/${request.url!.slice(basePath.length)}` }).end();
        const match = this.#router.find(request);
        const { route, path, query } = match;
        if (route.access !== null) {
          authorize(response, guard, route.access, route.isEndless);
          if (this.#stopping.signal.aborted) throw stoppingError();
        }
        checkRun(request, this.#context.run);
        store = path.store;
        if (store !== undefined) this.#context.stores.checkLock(store);
        const call = { context: this.#context, request, response, path, query };
        checkParameters(match);
        if (route.method === "GET") checkAcceptEncoding(request);
        // PUT handlers send 100 Continue themselves, after checking that the body fits.
        if (route.method !== "PUT") sendContinue(request);
        await route.handle(call);
      } catch (error) {
        if (store !== undefined) this.#context.stores.recordError(store, error);
        const httpError = httpErrorOf(error);
        if (httpError.status === 500)
          this.#context.log.write("request failed", {
            method: request.method,
            url: request.url,
            reason: String(error),
          });
        // Reword the error's advice for HTTP users, except on cluster routes: their client is this library itself.
        const isOwn = request.url?.startsWith("/v1/cluster");
        sendError(response, httpError, isOwn ? httpError.message : messageFor(httpError, "http"));
      }
    };
  }
}

/** Requests are accepted with and without the prefix, so it must not be the beginning of a route. */
function checkBasePath(basePath: string, routes: readonly ServerRoute[]): void {
  const first = basePath.split("/")[1];
  if (routes.some(({ path }) => path.split("/")[1] === first))
    throw new SettingsError(`base-path is "${basePath}", but the server uses /${first} itself: choose another prefix`);
}

function tasksOf(stores: ServedStores, settings: ServeSettings, log: Log): ServedTasks {
  try {
    return new ServedTasks(stores, settings, log);
  } catch (error) {
    stores.removeCreated();
    stores.close();
    throw error;
  }
}

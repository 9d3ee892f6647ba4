import type { Drain } from "../cluster/drain/drain.ts";
import type { NodeService } from "../cluster/node-service.ts";
import type { Bodies } from "./converters/bodies.ts";
import type { Converters } from "./converters/converters.ts";
import type { Housekeeping } from "./housekeeping/housekeeping.ts";
import type { Call, Route } from "./http/router.ts";
import type { StallWatch } from "./http/stall-watch.ts";
import type { Log } from "./process/log.ts";
import type { ServeSettings } from "./settings/resolve.ts";
import type { EventFeeds } from "./stores/event-feeds.ts";
import type { ServedStores } from "./stores/served-stores.ts";
import type { ServedTasks } from "./tasks/served-tasks.ts";

/** State shared by all routes. */
export interface ServerContext {
  readonly settings: ServeSettings;
  readonly log: Log;
  readonly stores: ServedStores;
  readonly stalls: StallWatch;
  readonly bodies: Bodies;
  readonly converters: Converters;
  readonly feeds: EventFeeds;
  readonly housekeeping: Housekeeping;
  readonly startedMs: number;
  /** Identifies this run of the server. */
  readonly run: string;
  readonly tasks: ServedTasks;
  /** The cluster node, once the server has joined a cluster. */
  node: NodeService | undefined;
  /** Set together with `node`. */
  drain: Drain | undefined;
  /** Aborted when the server begins to stop. */
  readonly stopping: AbortSignal;
}

export type ServerRoute = Route<ServerContext>;
export type ServerCall = Call<ServerContext>;

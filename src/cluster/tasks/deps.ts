import type { GatedStore } from "../../store/access.ts";
import type { ServedCode } from "../../tasks/code/served-code.ts";
import type { TaskHost } from "../../tasks/host/task-host.ts";
import type { NodeService } from "../node-service.ts";
import type { Receiver } from "../objects/fetching/receiver.ts";
import type { Peers } from "../objects/peers/peers.ts";
import type { ErrorLog } from "../settings.ts";
import type { HeldResults } from "./results.ts";

export interface TaskDeps {
  readonly node: NodeService;
  readonly peers: Peers;
  readonly receiver: Receiver;
  readonly store: GatedStore;
  readonly host: TaskHost;
  readonly code: ServedCode;
  readonly held: HeldResults;
  readonly log: ErrorLog;
  /** How long a task that no node can run waits for one to join, in milliseconds. */
  readonly scaleUpMs: number;
}

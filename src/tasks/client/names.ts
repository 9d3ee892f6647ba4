/** Registers the functions that encoded data refers to by name. */
import { registerModule } from "../../codec/index.ts";
import { failedTask } from "../protocol/failure.ts";
import { sentActor } from "./actor.ts";
import { actorProxy } from "./actor-proxy.ts";
import { sharedHandle } from "./handles.ts";
import { refStream } from "./stream.ts";
import { sentTask } from "./task.ts";

registerModule("plasmid-store/tasks", { actorProxy, failedTask, refStream, sentActor, sentTask, sharedHandle });

import { runtimeFlags } from "../../runtime/process.ts";
import { currentJob } from "../client/context.ts";
import type { Runner } from "./runner.ts";

/**
 * Keeps an uncaught exception or unhandled rejection from failing other tasks than the one that caused it. That task
 * may have finished long ago. The application's own handlers and flags take precedence.
 */
export function catchStrayErrors(runner: Runner): void {
  process.on("uncaughtException", error => {
    if (process.listenerCount("uncaughtException") > 1) return;
    console.error(error);
    // Before 1.5, Bun does not restore the context of a rejection, so its task is unknown.
    if (!runner.survives(error, currentJob())) process.exit(1);
  });
  if (/--unhandled-rejections[= ](warn|none)/.test(runtimeFlags())) return;
  process.on("unhandledRejection", error => {
    if (process.listenerCount("unhandledRejection") === 1) process.emit("uncaughtException", error as Error);
  });
}

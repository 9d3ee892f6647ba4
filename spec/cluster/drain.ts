import type { DrainStatus } from "../../src/cluster/drain/drain.ts";
import { ObjectRef } from "../../src/object/ref.ts";
import { until } from "../support/until.ts";
import type { TestNode } from "./cluster.ts";

export async function drainRequest(node: TestNode, method: "POST" | "GET" | "DELETE"): Promise<DrainStatus> {
  return (await (await node.server.fetch("/v1/cluster/drain", { method })).json()) as DrainStatus;
}

/** Waits for the end of a drain that has been started. */
export async function drainResult(node: TestNode): Promise<DrainStatus> {
  let status!: DrainStatus;
  const hasEnded = async () => {
    status = await drainRequest(node, "GET");
    return status.state !== "draining";
  };
  await until(hasEnded).catch(() => {
    throw new Error(`the drain does not end: ${JSON.stringify(status)}`);
  });
  return status;
}

/** Drains a node, and stops its server. */
export async function retire(node: TestNode): Promise<DrainStatus> {
  await drainRequest(node, "POST");
  const status = await drainResult(node);
  if (status.state !== "drained") throw new Error(`the drain has ended with ${JSON.stringify(status)}`);
  await node.stop();
  return status;
}

/** Whether a node's store has the bytes of an object, in memory or on disk. Does not retain or fetch it. */
export function has({ store }: TestNode, text: string): boolean {
  const ref = ObjectRef.parse(text);
  return store
    .objects()
    .some(({ ref: other, state }) => ["sealed", "spilled"].includes(state) && ref.equals(ObjectRef.parse(other)));
}

/** The number of objects in a node's store that something pins. */
export function pinnedCount({ store }: TestNode): number {
  return store.objects().reduce((sum, { pins }) => sum + Number(pins > 0), 0);
}

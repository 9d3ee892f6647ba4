import { formatBytes } from "../../base/units/size-text.ts";
import type { Whereabouts } from "../objects/moves/object-search.ts";
import type { Item } from "./inventory.ts";

/** A node that can adopt objects. */
export interface Target {
  readonly node: string;
  readonly epoch: string;
  readonly spills: boolean;
  /** Bytes of memory left once it has the objects assigned so far. Negative if it has to spill. */
  room: number;
}

/** The node cannot be drained without losing something. */
export class DrainFailure extends Error {}

/**
 * Assigns each object to a node: one that is already a home of it or has a copy, or else the one with the most room.
 * `refusals` holds the reasons that nodes gave for not taking an object, by the object's key and the node.
 *
 * @throws DrainFailure if an object fits nowhere
 */
export function assign(
  items: readonly Item[],
  whereabouts: readonly Whereabouts[],
  targets: readonly Target[],
  refusals: ReadonlyMap<string, ReadonlyMap<string, string>>,
): Map<Target, Item[]> {
  const plan = new Map<Target, Item[]>();
  const homeless: Item[] = [];
  // Large objects go first, because small ones can fill the gaps that they leave.
  for (const [i, item] of [...items.entries()].sort(([, x], [, y]) => y.bytes - x.bytes)) {
    const { home, copies } = whereabouts[i]!;
    const willing = targets.filter(({ node }) => !refusals.get(item.key)?.has(node));
    const holder =
      willing.find(({ node }) => node === home?.node) ?? roomiest(willing.filter(({ node }) => copies.includes(node)));
    const target = holder ?? roomiest(willing.filter(({ room, spills }) => spills || room >= item.bytes));
    if (target === undefined) homeless.push(item);
    else plan.getOrInsert(target, []).push(item);
    if (target !== undefined && holder === undefined) target.room -= item.bytes;
  }
  if (homeless.length === 0) return plan;
  const what = `${homeless.length} object${homeless.length === 1 ? "" : "s"} (${formatBytes(bytesOf(homeless))})`;
  if (targets.length === 0)
    throw new DrainFailure(`no other node can take ${what}: add a node that is not being drained`);
  const reasons = [...(refusals.get(homeless[0]!.key)?.values() ?? [])];
  if (reasons.length > 0) throw new DrainFailure(`no other node takes ${what}: ${reasons.join("; ")}`);
  throw new DrainFailure(`the other nodes have no room for ${what}: add a node, resize a store, or free objects`);
}

export function bytesOf(items: readonly Item[]): number {
  return items.reduce((sum, { bytes }) => sum + bytes, 0);
}

function roomiest(targets: readonly Target[]): Target | undefined {
  return targets.length === 0 ? undefined : targets.reduce((best, next) => (next.room > best.room ? next : best));
}

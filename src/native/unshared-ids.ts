// The ids of large objects that only their own refs know. Every function that passes an id on must call `shareId`.

import { keptAcrossReloads } from "../runtime/modules/hot-reload.ts";

interface Id {
  readonly a: number;
}

/** Beyond this, the oldest id counts as shared, because the ids of a closed store are never removed. */
const MAX_IDS = 1 << 15;

/** By the first word. If two ids have the same, the older one counts as shared, which is safe. */
const unshared = keptAcrossReloads("unshared ids", () => new Map<number, Id>());

export function addUnsharedId(id: Id): void {
  if (unshared.size >= MAX_IDS) unshared.delete(unshared.keys().next().value!);
  unshared.set(id.a, id);
}

/** Takes the object that was passed to `addUnsharedId`. */
export function isUnsharedId(id: Id): boolean {
  return unshared.get(id.a) === id;
}

/** Records that an id leaves its ref, so that it may outlast the object's holders. */
export function shareId(id: Id): void {
  if (unshared.size !== 0) unshared.delete(id.a);
}

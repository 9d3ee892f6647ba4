// The core marks a large object whose id only refs know, in any process: see csrc/object/holders/unshared.h. Every
// function that passes an id on must call `shareId`.

import { keptAcrossReloads } from "../runtime/modules/hot-reload.ts";
import { UNSHARED_ID_TAG } from "./code.ts";

interface Id {
  readonly slot: number;
  readonly a: number;
  readonly b: number;
  readonly c: number;
  readonly d: number;
}

interface Core {
  plasmid_share_id(slot: number, a: number, b: number, c: number, d: number): number;
}

/** Set once this thread has opened a store. A program that only parses refs must not load one. */
export const sharing = keptAcrossReloads("sharing", (): { core?: Core } => ({}));

/** Records that an id leaves its ref, so that it may outlast the object's holders. */
export function shareId(id: Id): void {
  if (id.d >>> 16 === UNSHARED_ID_TAG) sharing.core?.plasmid_share_id(id.slot, id.a, id.b, id.c, id.d);
}

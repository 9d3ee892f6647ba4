import * as types from "node:util/types";
import * as f from "../format.ts";
import { checkNotReleased } from "./cursor.ts";

const DAMAGED = "it is damaged: its tables are missing or have the wrong type or size; build it again";

/** Returns what is wrong with a decoded layout, or null. Takes constant time: the bytes are checked as they are read. */
export function layoutProblem(layout: f.Layout, isKeyed: boolean): string | null {
  if (layout.version !== 1 && layout.version !== f.VERSION) {
    return `it has format version ${String(layout.version)}, but this release reads 1 and ${f.VERSION}; upgrade plasmid-store`;
  }
  const { entries, index, seed, strings, shapes, buffers, refs, positions, removed } = layout;
  const isValid =
    isArea(entries, f.MAX_ENTRIES) &&
    entries[2].every(chunk => chunk.length < 2 ** 31) &&
    (strings === undefined || isArea(strings, f.MAX_FREQUENT_STRINGS)) &&
    (shapes === undefined || isArea(shapes, f.MAX_SHAPES)) &&
    (buffers === undefined || isArea(buffers, f.MAX_ENTRIES)) &&
    (refs === undefined || Array.isArray(refs)) &&
    (positions === undefined || types.isUint32Array(positions)) &&
    (removed === undefined || types.isUint32Array(removed)) &&
    (!isKeyed || (isIndex(index) && typeof seed === "number" && (seed | 0) === seed));
  return isValid ? null : DAMAGED;
}

/** Like `layoutProblem`, for a collection that was stored in parts. */
export function layeredProblem({ version, parts }: f.Layered, isKeyed: boolean): string | null {
  if (version !== f.VERSION) return layoutProblem({ version } as f.Layout, isKeyed);
  if (!Array.isArray(parts) || parts.length === 0 || parts.length > (isKeyed ? f.MAX_TABLES : 1)) return DAMAGED;
  let count = 0;
  for (const [i, part] of (parts as readonly f.Layout[]).entries()) {
    if (part?.version === undefined) return "its parts are missing; read it from its store, or export it from there";
    const problem = layoutProblem(part, isKeyed);
    if (problem !== null) return problem;
    const items = part.entries[0].length;
    const { positions, removed } = part;
    if (i === 0) count = items;
    else if (positions === undefined || removed === undefined) return DAMAGED;
    else if (positions.length > items || removed.length > count) return DAMAGED;
    else count += positions.length - removed.length;
  }
  return count <= f.MAX_ENTRIES ? null : DAMAGED;
}

function isArea(area: f.Area, maxCount: number): boolean {
  if (!Array.isArray(area)) return false;
  const [offsets, chunkNumbers, chunks] = area as f.Area;
  return (
    types.isUint32Array(offsets) &&
    types.isUint8Array(chunkNumbers) &&
    offsets.length === chunkNumbers.length &&
    offsets.length <= maxCount &&
    Array.isArray(chunks) &&
    chunks.length <= f.MAX_CHUNKS &&
    // Unlike `every`, this visits holes.
    chunks.findIndex(chunk => !types.isUint8Array(chunk)) < 0
  );
}

function isIndex(index: unknown): boolean {
  return types.isInt32Array(index) && index.length > 0 && index.length % 2 === 0;
}

/** Reads a size that only guides merges. Earlier releases write none, and a damaged one is ignored. */
export function sizeHint(size: unknown): number {
  return Number.isSafeInteger(size) ? Math.max(size as number, 0) : 0;
}

export function sizeOf(chunks: readonly Uint8Array[]): number {
  let bytes = 0;
  for (const chunk of chunks) bytes += chunk.length;
  return bytes;
}

/** Returns all typed arrays of a layout. */
export function viewsOf({ entries, index, strings, shapes, buffers, positions, removed }: f.Layout): ArrayBufferView[] {
  const areas = [entries, strings, shapes, buffers];
  const views = areas.flatMap((area): ArrayBufferView[] => (area ? [area[0], area[1], ...area[2]] : []));
  for (const list of [index, positions, removed]) if (list) views.push(list);
  return views;
}

/** The total size of a layout's buffers, in bytes. @throws if they have been released */
export function byteLengthOf(layout: f.Layout): number {
  let bytes = 0;
  for (const view of viewsOf(layout)) {
    checkNotReleased(view as Uint8Array);
    bytes += view.byteLength;
  }
  return bytes;
}

import { partitionPoint } from "../../base/arrays/binary-search.ts";
import { runSteps, runStepsAsync } from "../../base/async/steps.ts";
import { attempt } from "../../base/attempt.ts";
import { parseEntryName } from "../../cache/names.ts";
import { ScanFlag } from "../../native/code.ts";
import { ObjectRow } from "../../native/layout.ts";
import { idText, isRefText } from "../../object/ref.ts";
import { inspectorOf } from "../../store/access.ts";
import { isInternal } from "../../store/admin/internal-objects.ts";
import { type ObjectInfo, type ObjectRows, patternsOf, type Scan } from "../../store/admin/object-info.ts";
import type { Store } from "../../store/store.ts";
import { type Names, prefixOfKind, STRUCTURE_MARK, StructureKind } from "../../store/structure-name.ts";
import { counterValueOf } from "../../sync/counter.ts";
import { badRequest, type HttpError } from "../http/http-error.ts";
import { flag, wholeNumber } from "../http/query.ts";
import { listedPartsOf, partOwnerSteps } from "./parts.ts";

const MAX_LIMIT = 10_000;

/** A ref, or its start as the page abbreviates it. */
const REF_START = /^plasmid:([0-9a-f]{1,32})(?:@.*|…|\.{3})?$/;

/** Sort keys. Names sort ascending; the others are negated so that the largest and newest come first. */
const KEYS = {
  name(rows: ObjectRows, row: number) {
    const { name, structure } = rows.names(row);
    // Structures precede the objects that have a name.
    return structure === undefined ? (name ?? "") : `\0${structure.name}`;
  },
  bytes: (rows: ObjectRows, row: number, { partBytesOf }: Selection) =>
    -rows.wide(row, ObjectRow.bytes) - (rows.word(row, ObjectRow.references) && (partBytesOf?.(rows.info(row)) ?? 0)),
  createdAt: (rows: ObjectRows, row: number) => -rows.wide(row, ObjectRow.madeMs),
  pins: (rows: ObjectRows, row: number) => -rows.word(row, ObjectRow.pins),
} as const;

type SortKey = keyof typeof KEYS;
type Position = [key: string | number, order: number, slot: number];

/** Which objects to list, and how to describe each. */
interface Selection {
  /** Lets the core skip most objects that `matches` would reject. */
  readonly scan: Scan;
  matches(rows: ObjectRows, row: number): boolean;
  describe(info: ObjectInfo): object;
  /** The bytes that the listed size includes besides the object's own. */
  partBytesOf?(info: ObjectInfo): number;
}

interface Page {
  /** The JSON of each object. */
  readonly objects: readonly string[];
  /** Cursor for the next page; null on the last page. */
  readonly cursor: string | null;
}

interface Entry {
  readonly position: Position;
  readonly json: string;
}

/**
 * Returns a page of a store's objects as JSON. Without `sort`, objects come in storage order, which avoids a full scan.
 * Runs on the housekeeping thread, because the strings of a large page can cause a 10 ms GC pause.
 */
export async function listObjects(store: Store, query: URLSearchParams, signal?: AbortSignal): Promise<string> {
  const search = query.get("search") ?? "";
  const prefix = query.get("prefix") ?? search;
  const hasInternal = !query.has("internal") || flag(query, "internal");
  const partBytesOf = (info: ObjectInfo) => listedPartsOf(store, info).reduce((sum, { bytes }) => sum + bytes, 0);
  let owners: Map<string, string> | undefined;
  const ownerOf = ({ name, contained, ref }: ObjectInfo) => {
    if (name !== undefined || contained === 0) return undefined;
    owners ??= runSteps(partOwnerSteps(store));
    return owners.get(ref);
  };
  // Compare only the id, because a ref from another node has another slot.
  const id = search !== "" || isRefText(prefix.trim()) ? REF_START.exec(prefix.trim())?.[1] : undefined;
  const structures = search === "" ? [] : [Uint8Array.of(STRUCTURE_MARK)];
  const selection: Selection = {
    scan: { patterns: id ? [] : [...patternsOf(prefix), ...structures] },
    matches(rows, row) {
      if (id && idOf(rows, row).startsWith(id)) return true;
      if (prefix === "" && hasInternal) return true;
      const names = rows.names(row);
      const isFound = (names.name ?? "").startsWith(prefix) || (search !== "" && isStructure(names, search));
      if (!isFound || hasInternal) return isFound;
      return !isInternal(names) && (rows.word(row, ObjectRow.contained) === 0 || ownerOf(rows.info(row)) === undefined);
    },
    describe: info => ({ ...info, partBytes: partBytesOf(info) || undefined, partOf: ownerOf(info) }),
    partBytesOf,
  };
  return jsonOf("objects", await runStepsAsync(pageSteps(store, query, selection), signal));
}

function idOf(rows: ObjectRows, row: number): string {
  const word = (i: number) => rows.word(row, ObjectRow.ref + 4 * i);
  return idText({ slot: word(0), a: word(1), b: word(2), c: word(3), d: word(4) });
}

/** Whether `search` is the start of a structure's name, with or without its kind before it. */
function isStructure({ structure }: Names, search: string): boolean {
  return (
    structure !== undefined &&
    [search, search.replace(RegExp(`^${structure.kind} `), "")].some(text => structure.name.startsWith(text))
  );
}

/** Like `listObjects`, for the entries of a cache. No value is read, so the listing doesn't affect eviction. */
export async function listEntries(store: Store, query: URLSearchParams, signal?: AbortSignal): Promise<string> {
  const search = query.get("search") ?? "";
  const selection: Selection = {
    scan: { patterns: [search], flags: ScanFlag.ANYWHERE },
    matches(rows, row) {
      const entry = parseEntryName(rows.names(row).name ?? "");
      return entry !== undefined && [entry.key ?? "", ...entry.namespaces].some(text => text.includes(search));
    },
    describe: ({ name, ref, bytes, createdAt }) => ({ ...parseEntryName(name!), ref, bytes, createdAt }),
  };
  return jsonOf("entries", await runStepsAsync(pageSteps(store, query, selection), signal));
}

/** Like `listObjects`, for counters. Values are decimal strings, because JSON parsers round large integers. */
export async function listCounters(store: Store, query: URLSearchParams, signal?: AbortSignal): Promise<string> {
  const prefix = query.get("prefix") ?? "";
  const selection: Selection = {
    scan: { patterns: [prefixOfKind(StructureKind.counter)] },
    matches: (rows, row) => rows.names(row).structure!.name.startsWith(prefix),
    describe: ({ structure, ref }) => ({
      name: structure!.name,
      value: String(counterValueOf(store, structure!.name) ?? 0),
      ref,
    }),
  };
  return jsonOf("counters", await runStepsAsync(pageSteps(store, query, selection), signal));
}

function jsonOf(field: string, { objects, cursor }: Page): string {
  return `{"${field}":[${objects.join(",")}],"cursor":${JSON.stringify(cursor)}}\n`;
}

function pageSteps(store: Store, query: URLSearchParams, selection: Selection): Generator<void, Page> {
  const limit = wholeNumber(query, "limit", 100, MAX_LIMIT);
  const sort = query.get("sort");
  const cursor = query.get("cursor");
  if (sort === null) return listUnsorted(store, selection, limit, cursor);
  if (!Object.hasOwn(KEYS, sort)) {
    throw badRequest(`sort is ${sort}: expected one of ${Object.keys(KEYS).join(", ")}`);
  }
  return listSorted(store, selection, limit, sort as SortKey, cursor === null ? undefined : parseCursor(cursor, sort));
}

function* listUnsorted(
  store: Store,
  { scan, matches, describe }: Selection,
  limit: number,
  after: string | null,
): Generator<void, Page> {
  if (after !== null && !isRefText(after)) throw invalidCursor();
  const objects: string[] = [];
  let last = after;
  for (const rows of inspectorOf(store).pages({ ...scan, after: after ?? undefined })) {
    for (let row = 0; row < rows.count; row++) {
      if (!matches(rows, row)) continue;
      if (objects.length === limit) return { objects, cursor: last };
      const info = rows.info(row);
      objects.push(JSON.stringify(describe(info)));
      last = info.ref;
    }
    yield;
  }
  return { objects, cursor: null };
}

/** Scans all objects, but serializes only those that may end up on the page. */
function* listSorted(
  store: Store,
  selection: Selection,
  limit: number,
  sort: SortKey,
  after: Position | undefined,
): Generator<void, Page> {
  const { scan, matches, describe } = selection;
  const entries: Entry[] = [];
  let more = false;
  for (const rows of inspectorOf(store).pages(scan)) {
    for (let row = 0; row < rows.count; row++) {
      if (!matches(rows, row)) continue;
      const key = KEYS[sort](rows, row, selection);
      const slot = rows.word(row, ObjectRow.ref);
      // Creation times are whole seconds. Objects without a name have no order, but unused slots are taken upwards.
      const position: Position =
        sort === "createdAt" ? [key, -rows.word(row, ObjectRow.nameOrder), -slot] : [key, 0, slot];
      if (after !== undefined && compare(position, after) <= 0) continue;
      if (entries.length === limit) {
        more = true;
        if (compare(position, entries[limit - 1]!.position) > 0) continue;
        entries.pop();
      }
      const at = partitionPoint(entries.length, i => compare(position, entries[i]!.position) <= 0);
      entries.splice(at, 0, { position, json: JSON.stringify(describe(rows.info(row))) });
    }
    yield;
  }
  const cursor = more ? Buffer.from(JSON.stringify([sort, ...entries.at(-1)!.position])).toString("base64url") : null;
  return { objects: entries.map(({ json }) => json), cursor };
}

function compare(a: Position, b: Position): number {
  if (a[0] !== b[0]) return a[0] < b[0] ? -1 : 1;
  return a[1] - b[1] || a[2] - b[2];
}

function parseCursor(cursor: string, sort: string): Position {
  const parse = (): [string, ...Position] => [...JSON.parse(Buffer.from(cursor, "base64url").toString())] as never;
  const [ownSort, key, order, slot] = attempt(parse) ?? [];
  if (ownSort === sort && typeof order === "number" && typeof slot === "number") return [key!, order, slot];
  throw invalidCursor();
}

function invalidCursor(): HttpError {
  return badRequest("invalid cursor for this sort order: omit it to get the first page");
}

import { ObjectRow } from "../native/layout.ts";
import { isRefText } from "../object/ref.ts";
import type { ObjectRows } from "../store/admin/object-info.ts";
import type { Store } from "../store/store.ts";
import { HttpError } from "./http/http-error.ts";
import { wholeNumber } from "./http/query.ts";
import { finishInTurns } from "./turns.ts";

const MOST = 10_000;

/** The properties by which objects can be sorted. Names ascend; the others descend, so that the largest and newest come first. */
const KEYS = {
  name: (rows: ObjectRows, row: number) => rows.names(row).name ?? "",
  bytes: (rows: ObjectRows, row: number) => -rows.wide(row, ObjectRow.bytes),
  made: (rows: ObjectRows, row: number) => -rows.wide(row, ObjectRow.madeMs),
  pins: (rows: ObjectRows, row: number) => -rows.word(row, ObjectRow.pins),
} as const;

type SortKey = keyof typeof KEYS;
type Place = [key: string | number, slot: number];
type Filter = (rows: ObjectRows, row: number) => boolean;

interface Page {
  /** The JSON of each object. */
  readonly objects: readonly string[];
  /** For the next page; null after the last one. */
  readonly cursor: string | null;
}

interface Entry {
  readonly place: Place;
  readonly json: string;
}

/**
 * The JSON of a page of a store's objects. Without `sort`, the pages are in the order of the store's table, and each costs only its own
 * objects. It runs on the thread of the housekeeping: the engine takes up to 10 ms at a time to sweep the texts of a long page.
 */
export async function listObjects(store: Store, query: URLSearchParams, signal?: AbortSignal): Promise<string> {
  const { objects, cursor } = await finishInTurns(pageSteps(store, query), signal);
  return `{"objects":[${objects.join(",")}],"cursor":${JSON.stringify(cursor)}}\n`;
}

function pageSteps(store: Store, query: URLSearchParams): Generator<void, Page> {
  const limit = wholeNumber(query, "limit", 100, MOST);
  const prefix = query.get("prefix") ?? "";
  const matches: Filter = (rows, row) => prefix === "" || (rows.names(row).name?.startsWith(prefix) ?? false);
  const sort = query.get("sort");
  const cursor = query.get("cursor");
  if (sort === null) return listInPlace(store, matches, limit, cursor);
  if (!Object.hasOwn(KEYS, sort)) {
    throw new HttpError(400, "ERR_PLASMID_INVALID", `sort is ${sort}: give ${Object.keys(KEYS).join(", ")}`);
  }
  return listSorted(store, matches, limit, sort as SortKey, cursor === null ? undefined : placeOf(cursor, sort));
}

function* listInPlace(store: Store, matches: Filter, limit: number, after: string | null): Generator<void, Page> {
  if (after !== null && !isRefText(after)) throw wrongCursor();
  const objects: string[] = [];
  let last = after;
  for (const rows of store.internals.server.objectPages(after ?? undefined)) {
    for (let row = 0; row < rows.count; row++) {
      if (!matches(rows, row)) continue;
      if (objects.length === limit) return { objects, cursor: last };
      const info = rows.info(row);
      objects.push(JSON.stringify(info));
      last = info.ref;
    }
    yield;
  }
  return { objects, cursor: null };
}

/** Only an object that may be on the page becomes JSON. */
function* listSorted(
  store: Store,
  matches: Filter,
  limit: number,
  sort: SortKey,
  after: Place | undefined,
): Generator<void, Page> {
  const entries: Entry[] = [];
  let more = false;
  for (const rows of store.internals.server.objectPages()) {
    for (let row = 0; row < rows.count; row++) {
      const key = KEYS[sort](rows, row);
      const slot = rows.word(row, ObjectRow.ref);
      if (!matches(rows, row) || (after !== undefined && compare(key, slot, after) <= 0)) continue;
      if (entries.length === limit) {
        more = true;
        if (compare(key, slot, entries[limit - 1]!.place) > 0) continue;
        entries.pop();
      }
      entries.splice(lowerBound(entries, key, slot), 0, { place: [key, slot], json: JSON.stringify(rows.info(row)) });
    }
    yield;
  }
  const cursor = more ? Buffer.from(JSON.stringify([sort, ...entries.at(-1)!.place])).toString("base64url") : null;
  return { objects: entries.map(({ json }) => json), cursor };
}

function compare(key: Place[0], slot: number, other: Place): number {
  if (key !== other[0]) return key < other[0] ? -1 : 1;
  return slot - other[1];
}

function lowerBound(entries: readonly Entry[], key: Place[0], slot: number): number {
  let from = 0;
  let to = entries.length;
  while (from < to) {
    const middle = (from + to) >> 1;
    if (compare(key, slot, entries[middle]!.place) > 0) from = middle + 1;
    else to = middle;
  }
  return from;
}

function placeOf(cursor: string, sort: string): Place {
  try {
    const [ownSort, key, slot] = JSON.parse(Buffer.from(cursor, "base64url").toString()) as [string, ...Place];
    if (ownSort === sort && typeof slot === "number") return [key, slot];
  } catch {
    // The same message as for other wrong values.
  }
  throw wrongCursor();
}

function wrongCursor(): HttpError {
  const message = "the cursor is not one that this server gave for this sort: leave it out for the first page";
  return new HttpError(400, "ERR_PLASMID_INVALID", message);
}

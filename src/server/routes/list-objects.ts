import { isRefText } from "../../object/ref.ts";
import type { ObjectInfo } from "../../store/admin/object-info.ts";
import type { Store } from "../../store/store.ts";
import { HttpError } from "../http/http-error.ts";
import { finishInTurns, inTurns } from "../turns.ts";
import { wholeNumber } from "./query.ts";

const MOST = 10_000;
const PART_ROWS = 100;

/** The properties by which objects can be sorted. Names ascend; the others descend, so that the largest and newest come first. */
const KEYS = {
  name: (info: ObjectInfo) => info.name ?? "",
  bytes: (info: ObjectInfo) => -info.bytes,
  made: (info: ObjectInfo) => -info.made.getTime(),
  pins: (info: ObjectInfo) => -info.pins,
} as const;

type SortKey = keyof typeof KEYS;
type Place = [key: string | number, ref: string];

export interface ObjectPage {
  objects: ObjectInfo[];
  /** For the next page; null after the last one. */
  cursor: string | null;
}

/** A page of a store's objects. Without `sort`, the pages are in the order of the store's table, and each costs only its own objects. */
export function listObjects(store: Store, query: URLSearchParams): Promise<ObjectPage> {
  const limit = wholeNumber(query, "limit", 100, MOST);
  const prefix = query.get("prefix") ?? "";
  const matches = (info: ObjectInfo) => prefix === "" || (info.name?.startsWith(prefix) ?? false);
  const sort = query.get("sort");
  const cursor = query.get("cursor");
  if (sort === null) return listInPlace(store, matches, limit, cursor);
  if (!Object.hasOwn(KEYS, sort)) {
    throw new HttpError(400, "ERR_PLASMID_INVALID", `sort is ${sort}: give ${Object.keys(KEYS).join(", ")}`);
  }
  return listSorted(store, matches, limit, sort as SortKey, cursor === null ? undefined : placeOf(cursor));
}

/** The JSON of a page. That of 10,000 objects takes too long to be made, or even joined as text, at once. */
export function pageBytes(page: ObjectPage): Promise<Buffer> {
  return finishInTurns(pageSteps(page));
}

function* pageSteps({ objects, cursor }: ObjectPage): Generator<void, Buffer> {
  const parts = [Buffer.from('{"objects":[')];
  for (let start = 0; start < objects.length; start += PART_ROWS) {
    const rows = JSON.stringify(objects.slice(start, start + PART_ROWS)).slice(1, -1);
    parts.push(Buffer.from(start === 0 ? rows : `,${rows}`));
    yield;
  }
  return Buffer.concat([...parts, Buffer.from(`],"cursor":${JSON.stringify(cursor)}}\n`)]);
}

async function listInPlace(
  store: Store,
  matches: (info: ObjectInfo) => boolean,
  limit: number,
  after: string | null,
): Promise<ObjectPage> {
  if (after !== null && !isRefText(after)) throw wrongCursor();
  const objects: ObjectInfo[] = [];
  for await (const info of inTurns(store.objects(after === null ? undefined : { after }))) {
    if (!matches(info)) continue;
    if (objects.length === limit) return { objects, cursor: objects.at(-1)!.ref };
    objects.push(info);
  }
  return { objects, cursor: null };
}

async function listSorted(
  store: Store,
  matches: (info: ObjectInfo) => boolean,
  limit: number,
  sort: SortKey,
  after: Place | undefined,
): Promise<ObjectPage> {
  const page: { place: Place; info: ObjectInfo }[] = [];
  let more = false;
  for await (const info of inTurns(store.objects())) {
    const place: Place = [KEYS[sort](info), info.ref];
    if (!matches(info) || (after !== undefined && compare(place, after) <= 0)) continue;
    if (page.length === limit) {
      more = true;
      if (compare(place, page[limit - 1]!.place) > 0) continue;
      page.pop();
    }
    page.splice(lowerBound(page, place), 0, { place, info });
  }
  const last = page.at(-1)?.place;
  const cursor = more && last !== undefined ? Buffer.from(JSON.stringify(last)).toString("base64url") : null;
  return { objects: page.map(({ info }) => info), cursor };
}

function compare(a: Place, b: Place): number {
  if (a[0] !== b[0]) return a[0] < b[0] ? -1 : 1;
  return a[1] < b[1] ? -1 : a[1] > b[1] ? 1 : 0;
}

function lowerBound(page: readonly { place: Place }[], place: Place): number {
  let from = 0;
  let to = page.length;
  while (from < to) {
    const middle = (from + to) >> 1;
    if (compare(page[middle]!.place, place) < 0) from = middle + 1;
    else to = middle;
  }
  return from;
}

function placeOf(cursor: string): Place {
  try {
    const place: unknown = JSON.parse(Buffer.from(cursor, "base64url").toString());
    if (Array.isArray(place) && place.length === 2 && typeof place[1] === "string") return place as Place;
  } catch {
    // The same message as for other wrong values.
  }
  throw wrongCursor();
}

function wrongCursor(): HttpError {
  const message = "the cursor is not one that this server gave for this sort: leave it out for the first page";
  return new HttpError(400, "ERR_PLASMID_INVALID", message);
}

import { cacheNameOf } from "../../cache/entries.ts";
import type { ServerCall, ServerRoute } from "../context.ts";
import { HttpError } from "../http/http-error.ts";
import { MAX_LISTED_CACHES } from "../list-caches.ts";
import { PAGING, sendListing } from "./send-report.ts";

export const CACHE_ROUTES: readonly ServerRoute[] = [
  {
    method: "GET",
    path: "/v1/caches",
    about: `Lists up to ${MAX_LISTED_CACHES} caches in the server's directory, served or not, with their sizes and counters.`,
    access: "read",
    answers: { 200: "the caches; one that cannot be read has an `error` instead of statistics" },
    handle: call => sendListing(call, { caches: call.context.stores.names }),
  },
  {
    method: "GET",
    // Keys can be secrets, such as session IDs, so they are listed only for the stores that the operator has named.
    path: "/v1/stores/{store}/entries",
    about: "Lists the entries of a served cache, a page at a time. The store of the cache NAME is `cache/NAME`.",
    access: "read",
    query: [{ name: "search", about: "only entries whose key or namespace contains this string" }, ...PAGING],
    answers: { 200: "the entries, and the cursor of the next page", 404: "the store is not served, or is not a cache" },
    handle: listEntries,
  },
];

function listEntries(call: ServerCall): Promise<void> {
  const store = call.context.stores.get(call.path.store!).name;
  if (cacheNameOf(store) === undefined)
    throw new HttpError(404, "ERR_PLASMID_NOT_FOUND", `the store "${store}" is not a cache: see /v1/caches`);
  return sendListing(call, { store, list: String(call.query), of: "entries" });
}

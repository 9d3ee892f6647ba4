/** What to do about an error, worded separately for the users of a Store, a Cache, the command line and HTTP. */
interface Advice {
  readonly api: string;
  readonly cache?: string;
  readonly cli?: string;
  readonly http?: string;
}

/** A cache's store is named with this prefix followed by the cache's name. */
export const CACHE_PREFIX = "cache/";

/**
 * Advice that differs by audience, keyed by the error's `code`, which survives the trip from another thread or process.
 * Error messages take their `api` text from here.
 */
export const ADVICE = {
  ERR_PLASMID_NO_STORE: {
    api: "Store.list() returns the names of all stores.",
    cli: "`plasmid ls --stores` lists all stores.",
    http: "GET /v1/stores lists the available stores.",
  },
  ERR_PLASMID_NAME_TAKEN: {
    api: "Pass { replace: true } to rebind the name, or free the other object.",
    cli: "Use --replace, or remove the other object.",
    http: "Add ?replace to rebind the name, or DELETE the other object.",
  },
  ERR_PLASMID_NOT_FOUND: {
    api: "Put an object under this name first, or wait for one with get().",
    cli: "`plasmid ls` lists the objects, and `plasmid wait` waits for one.",
    http: "PUT an object under this name first, or wait for one with ?wait=5s.",
  },
  ERR_PLASMID_NOT_SEALED: {
    api: "Use await get(), which waits until the object is sealed.",
    cli: "`plasmid wait` waits until the object is sealed.",
    http: "GET it with ?wait=30s, which waits until the object is sealed.",
  },
  ERR_PLASMID_DESTROYED: {
    api: "Close it and open a new one.",
    http: "Restart the server to recreate it.",
  },
  ERR_PLASMID_FREED: {
    api: "A client called free() on the object: get a ref to its replacement.",
    cli: "A client freed it: use its name, which may now refer to a replacement.",
    http: "A client freed it: use its name, which may now refer to a replacement.",
  },
  ERR_PLASMID_LOST: {
    api: "Put it again, and keep its ref or give it a name. The string of a ref does not hold its object, unless it is from ref.export().",
    cache: "A cache cannot hold a ref of another store: cache its value, or the string of ref.export().",
    cli: "Put it again under a name, or pin it: the string of a ref does not hold its object.",
    http: "PUT it again under a name, or pin it: the string of a ref does not hold its object.",
  },
  ERR_PLASMID_STORE_FULL: {
    api: "Drop refs and views, free or unpin objects, keep what may be evicted with { pin: false } or in a Cache, or raise the capacity with resize().",
    cache: "Drop the arrays that were read from the cache, or raise its capacity with `plasmid resize`.",
    cli: "Remove or unpin objects, put what may be evicted with --no-pin, or raise the capacity with `plasmid resize`.",
    http: "DELETE or unpin objects, PUT what may be evicted with ?pin=false, or raise the capacity with `plasmid resize`.",
  },
  ERR_PLASMID_TABLE_FULL: {
    api: "Drop refs, free objects, keep what may be evicted with { pin: false } or in a Cache, create the store with a larger maxObjects, or raise the capacity with resize(), which also raises the object limit.",
    cache: "Create the cache with a larger maxObjects, or run `plasmid resize`, which also raises the object limit.",
    cli: "Remove objects, or run `plasmid resize`, which also raises the object limit (maxObjects).",
    http: "DELETE objects, or run `plasmid resize`, which also raises the object limit (maxObjects).",
  },
  ERR_PLASMID_CAPACITY: {
    api: "Open it without a capacity to accept the existing one, or change it with resize().",
    cache: "Open it without a capacity to accept the existing one, or change it with `plasmid resize`.",
    cli: "Omit the capacity to accept the existing one, or change it with `plasmid resize`.",
    http: "Omit the capacity to accept the existing one, or change it with `plasmid resize`.",
  },
  ERR_PLASMID_CLIENTS_FULL: {
    api: "Close it in another process, or destroy it and create it with a larger maxClients.",
    cli: "Stop one of them. To raise the limit, the application must create the store with a larger maxClients.",
    http: "Stop one of them. To raise the limit, the application must create the store with a larger maxClients.",
  },
  ERR_PLASMID_CORRUPT: {
    api: "Keep the file for a bug report, then call Store.destroy().",
    cli: "Keep the file for a bug report, then run `plasmid destroy`.",
    http: "Keep the file for a bug report, then run `plasmid destroy`.",
  },
  ERR_PLASMID_NOT_PINNED: {
    api: "Remove each pin only once; objects() shows the pin counts.",
    cli: "`plasmid ls` shows the pin counts.",
    http: "Remove each pin only once; GET .../objects shows the pin counts.",
  },
  // Applies only to a message that holds code.
  ERR_PLASMID_DECODE: {
    api: "unless you allow it: decode(bytes, { code: true }), Store.open(name, { code: true }), if you trust its sender",
    cli: "by the command line: read it with the library",
    http: "by the server: read it with the library",
  },
  // Applies only to a missing Arrow library. Other invalid arguments have the same advice for every audience.
  ERR_PLASMID_INVALID: {
    api: 'Choose one before reading: import { useArrow } from "plasmid-store/arrow"; useArrow(await import("apache-arrow")).',
    cli: "Install the package @uwdata/flechette.",
    http: "Install the package @uwdata/flechette for the server.",
  },
} as const satisfies Record<string, Advice>;

function adviceOf(code: unknown): Advice | undefined {
  return (ADVICE as Record<string, Advice | undefined>)[String(code)];
}

/** Rewords the API advice in `text` if the store is a cache's, because a Cache lacks most methods of a Store. */
export function adviceForStore(text: string, code: string, store: string | undefined): string {
  const advice = String(store).startsWith(CACHE_PREFIX) ? adviceOf(code) : undefined;
  return advice?.cache === undefined ? text : text.replace(advice.api, advice.cache);
}

/** Returns the error's message with its API advice, and that of any quoted cause, reworded for `audience`. */
export function messageFor(error: Error, audience: "cli" | "http"): string {
  let { message } = error;
  const seen = new Set<Error>();
  for (let link: unknown = error; link instanceof Error && !seen.has(link); link = link.cause) {
    seen.add(link);
    const advice = adviceOf((link as { code?: unknown }).code);
    const text = advice?.[audience];
    if (text !== undefined) message = message.replace(advice!.api, () => text);
  }
  return message;
}

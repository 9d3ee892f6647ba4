/** What to do about an error, worded separately for API callers, command-line users and HTTP clients. */
interface Advice {
  readonly api: string;
  readonly cli?: string;
  readonly http?: string;
}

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
  ERR_PLASMID_STORE_FULL: {
    api: "Drop refs and views, unpin or free objects, or raise the capacity with resize().",
    cli: "Remove or unpin objects, or raise the capacity with `plasmid resize`.",
    http: "DELETE or unpin objects, or raise the capacity with `plasmid resize`.",
  },
  ERR_PLASMID_TABLE_FULL: {
    api: "Drop refs, create the store with a larger maxObjects, or raise the capacity with resize(), which also raises the object limit.",
    cli: "Remove objects, or run `plasmid resize`, which also raises the object limit (maxObjects).",
    http: "DELETE objects, or run `plasmid resize`, which also raises the object limit (maxObjects).",
  },
  ERR_PLASMID_CAPACITY: {
    api: "Open it without a capacity to accept the existing one, or change it with resize().",
    cli: "Omit the capacity to accept the existing one, or change it with `plasmid resize`.",
    http: "Omit the capacity to accept the existing one, or change it with `plasmid resize`.",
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
  // Applies only to a missing Arrow library. Other invalid arguments have the same advice for every audience.
  ERR_PLASMID_INVALID: {
    api: 'Choose one before reading: import { useArrow } from "plasmid-store/arrow"; useArrow(await import("apache-arrow")).',
    cli: "Install the package @uwdata/flechette.",
    http: "Install the package @uwdata/flechette for the server.",
  },
} as const satisfies Record<string, Advice>;

/** Returns the error's message with its API advice, and that of any quoted cause, reworded for `audience`. */
export function messageFor(error: Error, audience: "cli" | "http"): string {
  let { message } = error;
  const seen = new Set<Error>();
  for (let link: unknown = error; link instanceof Error && !seen.has(link); link = link.cause) {
    seen.add(link);
    const advice = (ADVICE as Record<string, Advice | undefined>)[String((link as { code?: unknown }).code)];
    const text = advice?.[audience];
    if (text !== undefined) message = message.replace(advice!.api, () => text);
  }
  return message;
}

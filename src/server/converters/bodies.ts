import { type Release, WeightedSemaphore } from "../../base/async/weighted-semaphore.ts";
import type { Body } from "../http/response-formats.ts";
import type { Converted } from "./converter-messages.ts";

/** Limit on the total bytes that responses in progress have copied out of the stores. */
const MAX_COPIED_BYTES = 128 * 2 ** 20;
/** Limit on the total bytes of large request bodies buffered in memory. */
const MAX_READ_BYTES = 256 * 2 ** 20;
/** This many bodies always fit: even a huge body counts as only 1/MIN_BODIES of the total. */
const MIN_BODIES = 4;
/** Maximum entries in the ETag cache. Kept low because a key includes the Accept header, which can be 16 KiB. */
const MAX_TAGS = 1024;

/** A response body that stays valid until the last response using it has closed. */
interface SharedBody {
  readonly body: Body;
  readonly etag: string;
  /** Holds the body until `send` and the promise it returns have finished. */
  use(send: (body: Body) => Promise<void> | undefined): Promise<void>;
}

/** Limits the memory used by large request and response bodies. Otherwise each stalled client could hold a copy. */
export class Bodies {
  /** Limits the response bytes copied out of the stores. */
  readonly copies = new WeightedSemaphore(MAX_COPIED_BYTES, MAX_COPIED_BYTES / MIN_BODIES);
  /** Limits the buffered request bodies. */
  readonly reads = new WeightedSemaphore(MAX_READ_BYTES, MAX_READ_BYTES / MIN_BODIES);
  /** The bodies of large responses in progress. */
  readonly shared = new Map<string, SharedBody>();
  /** The bodies that converters are building, by the same keys. */
  readonly rendering = new Map<string, Promise<Converted>>();
  /** The ETags of recent large bodies, by the same keys. */
  readonly tags = new Map<string, string>();

  /** Caches the ETag of a large body, so that conditional requests don't rebuild the body each time. */
  cacheTag(key: string, etag: string): void {
    this.tags.delete(key);
    this.tags.set(key, etag);
    if (this.tags.size > MAX_TAGS) this.tags.delete(this.tags.keys().next().value!);
  }

  /** Makes a body available to other requests. The caller must call `use` on the result immediately. */
  share(key: string, body: Body, etag: string, release: Release): SharedBody {
    let responses = 0;
    const use: SharedBody["use"] = async send => {
      responses++;
      try {
        await send(body);
      } finally {
        if (--responses === 0) {
          if (this.shared.get(key) === shared) this.shared.delete(key);
          release();
        }
      }
    };
    const shared = { body, etag, use };
    this.shared.set(key, shared);
    return shared;
  }
}

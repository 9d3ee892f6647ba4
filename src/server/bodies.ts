import { Budget, type Release } from "../base/budget.ts";
import type { Body } from "./http/forms.ts";

/** The bytes that all running responses may have outside of the stores. */
const MOST_COPIED = 128 * 2 ** 20;
/** The bytes of all long request bodies that are read whole. */
const MOST_READ = 256 * 2 ** 20;
/** So many bodies fit, whatever their size. */
const LEAST_BODIES = 4;
/** A key includes the Accept header, which has up to 16 KiB. */
const MAX_TAGS = 1024;

/** A body that stays valid until its last response has closed. */
export class SharedBody {
  readonly body: Body;
  readonly etag: string;
  readonly #end: Release;
  #responses = 0;

  constructor(body: Body, etag: string, end: Release) {
    this.body = body;
    this.etag = etag;
    this.#end = end;
  }

  /** Keeps the body during `send`, and until its promise settles. */
  async use(send: (body: Body) => Promise<void> | undefined): Promise<void> {
    this.#responses++;
    try {
      await send(this.body);
    } finally {
      if (--this.#responses === 0) this.#end();
    }
  }
}

/** The long bodies of running requests and responses. Stalled clients would otherwise keep a copy each, without a limit. */
export class Bodies {
  /** Counts the bytes that are copies. */
  readonly copies = new Budget(MOST_COPIED, MOST_COPIED / LEAST_BODIES);
  /** Counts the bytes of requests. */
  readonly reads = new Budget(MOST_READ, MOST_READ / LEAST_BODIES);
  readonly #shared = new Map<string, SharedBody>();
  readonly #tags = new Map<string, string>();

  get isEmpty(): boolean {
    return this.#shared.size === 0;
  }

  find(key: string): SharedBody | undefined {
    return this.#shared.get(key);
  }

  get hasTags(): boolean {
    return this.#tags.size > 0;
  }

  findTag(key: string): string | undefined {
    return this.#tags.get(key);
  }

  /** Remembers the ETag of a long body, so that a client that polls does not cause the body to be built each time. */
  noteTag(key: string, etag: string): void {
    this.#tags.delete(key);
    this.#tags.set(key, etag);
    if (this.#tags.size > MAX_TAGS) this.#tags.delete(this.#tags.keys().next().value!);
  }

  /** Offers a body to other requests. The caller must use it at once. */
  share(key: string, body: Body, etag: string, end: Release): SharedBody {
    const shared = new SharedBody(body, etag, () => {
      if (this.#shared.get(key) === shared) this.#shared.delete(key);
      end();
    });
    this.#shared.set(key, shared);
    return shared;
  }
}

import { formatBytes } from "../../base/size-text.ts";
import { BUFFER_THRESHOLD } from "../../object/object-codec.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { PutOptions } from "../../store/options.ts";
import type { Store } from "../../store/store.ts";
import type { Draft } from "../../store/write/draft.ts";
import { NPY_PREFIX_BYTES, type NpyLayout, npyHeaderEnd, npyLayout, tensorOf } from "../../tensor/npy.ts";
import type { Tensor } from "../../tensor/tensor.ts";
import type { ServerCall } from "../context.ts";
import { checkArrayBytes, copyChunk, forEachChunk } from "../http/body.ts";
import { asBodyOf, NPY } from "../http/forms.ts";
import { HttpError } from "../http/http-error.ts";
import { allocateAround } from "./read-body.ts";

/** The largest header in .npy version 1. Headers up to this size are accepted even if `max-body` is smaller. */
const HEADER_BYTES = NPY_PREFIX_BYTES + 2 ** 16;

/** Stores a `.npy` body of nonzero `length` as a Tensor. Large arrays stream directly into it. @throws HttpError */
export async function putNpy(call: ServerCall, store: Store, length: number, options: PutOptions): Promise<ObjectRef> {
  const { request, context } = call;
  const header = new Header(length, Math.max(HEADER_BYTES, context.settings.maxBody));
  checkArrayBytes(length - header.limit);
  let draft: Draft<Uint8Array<ArrayBuffer>> | undefined;
  let small: Tensor | undefined;
  let elements: Uint8Array | undefined;
  let at = 0;
  const begin = async (layout: NpyLayout, first: Uint8Array) => {
    const bytes = length - layout.start;
    checkArrayBytes(bytes);
    if (bytes < BUFFER_THRESHOLD) {
      // Read a small array into memory. Small Tensors are encoded inline, without a separate buffer to stream into.
      const buffer = new ArrayBuffer(bytes);
      small = tensorOf(layout, buffer);
      elements = new Uint8Array(buffer);
    } else {
      draft = await allocateAround(call, store, bytes, options, buffer => tensorOf(layout, buffer));
      elements = draft.ownView;
    }
    at = copyChunk(first, elements, 0);
  };
  try {
    await forEachChunk(request, context.stalls, chunk => {
      if (elements !== undefined) {
        at = copyChunk(chunk, elements, at);
        return undefined;
      }
      const found = header.add(chunk);
      return found && begin(found.layout, found.rest);
    });
    return draft?.seal() ?? (await store.putAsync(small, options));
  } finally {
    draft?.[Symbol.dispose]();
  }
}

/** Buffers the first chunks of a body until the header is complete. */
class Header {
  readonly #chunks: Uint8Array[] = [];
  #bytes = 0;
  /** Bytes needed before parsing is attempted again. */
  #needed: number;

  constructor(
    readonly bodyBytes: number,
    readonly limit: number,
  ) {
    this.#needed = Math.min(bodyBytes, NPY_PREFIX_BYTES);
  }

  /** Returns the parsed header and the bytes after it, or undefined if more chunks are needed. @throws HttpError */
  add(chunk: Uint8Array): { layout: NpyLayout; rest: Uint8Array } | undefined {
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
    if (this.#bytes < this.#needed) return undefined;
    const head = Buffer.concat(this.#chunks);
    this.#needed = asBodyOf(NPY, head, () => npyHeaderEnd(head, this.bodyBytes));
    if (this.#needed > this.limit) {
      const message = `the header of the .npy file is larger than ${formatBytes(this.limit)}: see --max-body`;
      throw new HttpError(413, "ERR_PLASMID_BODY", message);
    }
    if (this.#bytes < this.#needed) return undefined;
    this.#chunks.length = 0;
    const layout = asBodyOf(NPY, head, () => npyLayout(head, this.bodyBytes));
    return { layout, rest: head.subarray(layout.start) };
  }
}

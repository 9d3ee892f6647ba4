/** Reads the items of a map from any kind of iterable, and closes that as a plain loop would. */

import { isThenable } from "../../base/async/race.ts";
import { READ_AHEAD, type ReadAhead } from "../../base/async/read-ahead.ts";
import type { EncodedCopy, Preserved } from "../../object/encoded.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { Packed } from "../protocol/map-items.ts";
import { RefStream } from "./stream.ts";

export type Items = Iterable<unknown> | AsyncIterable<unknown>;

/** An item in a form that no longer changes. `holds` releases it. */
export type CapturedItem = { readonly bytes: number; readonly holds?: Disposable } & (
  | { readonly form: "packed"; readonly packed: Packed }
  /** An item that needs a call of its own, as the argument list of that call. */
  | { readonly form: "list"; readonly list: ObjectRef | EncodedCopy }
  /** An item of a batch that cannot be packed. */
  | { readonly form: "preserved"; readonly preserved: Preserved }
  | { readonly form: "error"; readonly error: unknown }
);

/** An item or a result on its way through the stages of a job. */
export interface Step {
  readonly value: unknown;
  /** `value` is the error that ends the job. */
  readonly isError?: boolean;
  /** Called once the loop has received the results of this item. */
  readonly ack?: (() => void) | undefined;
  /** Set if the item had to be captured before its turn. */
  readonly captured?: CapturedItem | undefined;
}

export interface Source {
  /** The items are refs that only the map has. Other code has seen the refs of other sources, and may still use them. */
  readonly ownsRefs?: boolean;
  /** Returns undefined at the end. A synchronous source returns no promise, because other code could then mutate the item. */
  read(): Step | undefined | Promise<Step | undefined>;
  /** Called before the map first lets other code run. */
  beforeWait?(): void;
  /** Called when no more items will be read. Until `close`, the source must stay usable for the results of the others. */
  halt?(): void;
  /** Called once, when the loop has ended, also after the last item. */
  close(): unknown;
  /** See `ReadAhead`. */
  isStalled?(): boolean;
}

export const isCollection = (items: Items): boolean =>
  Array.isArray(items) || items instanceof Set || items instanceof Map;

/** Takes the iterator now, because some sources, such as `readline`, drop the items that arrive without one. */
export function openSource(items: Items): Source {
  if (!(Symbol.asyncIterator in Object(items))) return ofIterator((items as Iterable<unknown>)[Symbol.iterator]());
  if (READ_AHEAD in items) return (items as ReadAhead)[READ_AHEAD]();
  if (items instanceof ReadableStream) return ofWebStream(items);
  const { Readable } = process.getBuiltinModule("node:stream");
  // Destroying the request of an HTTP server would also drop its response.
  if (items instanceof Readable && !("method" in items && items.method)) return ofReadable(items);
  const iterator = (items as AsyncIterable<unknown>)[Symbol.asyncIterator]();
  return {
    ...ofAsyncIterator(iterator, hasEnded => hasEnded || iterator.return?.()),
    ownsRefs: items instanceof RefStream,
  };
}

/** Awaits an item of a synchronous source that is a promise, like `for await`. */
export function stepOf(value: unknown): Step | Promise<Step> {
  return isThenable(value) ? Promise.resolve(value).then(value => ({ value })) : { value };
}

function ofIterator(iterator: Iterator<unknown>): Source {
  let hasEnded = false;
  return {
    read() {
      hasEnded = true;
      const step = iterator.next();
      hasEnded = !!step.done;
      return hasEnded ? undefined : stepOf(step.value);
    },
    close: () => hasEnded || iterator.return?.(),
  };
}

/** `close` learns whether the iterator has ended by itself, or thrown. */
function ofAsyncIterator(
  iterator: { next(): PromiseLike<{ done?: boolean; value?: unknown }> },
  close: (hasEnded: boolean) => unknown,
): Source {
  let hasEnded = false;
  return {
    async read() {
      try {
        const step = await iterator.next();
        hasEnded = !!step.done;
        return hasEnded ? undefined : { value: step.value };
      } catch (error) {
        hasEnded = true;
        throw error;
      }
    },
    close: () => close(hasEnded),
  };
}

// The `return` of a stream's own iterator waits behind a pending `next`, so a silent stream would stay open.
function ofWebStream(stream: ReadableStream): Source {
  const reader = stream.getReader();
  return ofAsyncIterator({ next: () => reader.read() }, () => reader.cancel().finally(() => reader.releaseLock()));
}

function ofReadable(stream: import("node:stream").Readable): Source {
  // At the end of the input, a socket's own iterator destroys it. That must wait until the loop has written its results.
  const isDuplex = stream instanceof process.getBuiltinModule("node:stream").Duplex;
  const iterator = isDuplex ? stream.iterator({ destroyOnReturn: false }) : stream[Symbol.asyncIterator]();
  return ofAsyncIterator(iterator, hasEnded =>
    hasEnded ? isDuplex && stream[Symbol.asyncIterator]().next() : stream.destroy(),
  );
}

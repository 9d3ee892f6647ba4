/** Work whose time and memory depend on a value's shape. The server does it itself if it is small, or else a converter. */

import { bufferBytes, LONG_MESSAGE } from "../../object/long-text.ts";
import { valuesOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import type { ServerCall } from "../context.ts";
import type { Converted, Job } from "../converter-messages.ts";
import type { RequestHead } from "../http/message.ts";
import { disconnectSignal, requestSignal } from "./call.ts";
import { lookUp } from "./object-tags.ts";

/** The parts of a request that a job can use in either process. */
export interface JobCall {
  readonly request: RequestHead;
  readonly query: URLSearchParams;
  readonly store: Store;
  /** The name or ref of the object. */
  readonly name: string;
  readonly maxBody: number;
  /** Ends waits. Undefined in a converter, which is killed instead. */
  signal(): AbortSignal | undefined;
  /** Raises a converter's memory limit for more input, such as the result of decompressing. */
  readonly countInput?: ((bytes: number) => void) | undefined;
}

export function jobCallOf(call: ServerCall, store: Store, name: string): JobCall {
  const { request, query, context } = call;
  const { maxBody } = context.settings;
  return { request, query, store, name, maxBody, signal: () => requestSignal(call) };
}

/** Runs a job in a converter. Without `isShared`, it is cancelled if the client disconnects. @throws HttpError */
export function convert(
  call: ServerCall,
  { request: { method, headers }, query, store, name }: JobCall,
  kind: Job["kind"],
  body: Uint8Array = new Uint8Array(0),
  isShared = false,
): Promise<Converted> {
  // Fail if the store was destroyed. Otherwise the converter could open an unrelated store with the same name.
  store.stats();
  const { directory, checksum, maxBody, maxExpansion } = call.context.settings;
  const job: Job = {
    kind,
    settings: { directory, checksum, maxBody, maxExpansion },
    store: store.name,
    name,
    request: { method, headers },
    query: String(query),
    bodyBytes: body.length,
  };
  return call.context.converters.run(job, body, isShared ? undefined : disconnectSignal(call));
}

/** The size of the value that a name is bound to, as far as it is read in place, and whether it is slow to decode. */
export function storedValueOf({ store, name }: JobCall): { bytes: number; isLong: boolean } {
  try {
    using lease = valuesOf(store).codec.withLongMessages(() => store.lease(lookUp(store, name)));
    return { bytes: bufferBytes(lease.buffers), isLong: lease.value === LONG_MESSAGE };
  } catch {
    // The job reports a missing or damaged value, if it needs one.
    return { bytes: 0, isLong: false };
  }
}

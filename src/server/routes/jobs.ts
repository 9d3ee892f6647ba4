/** Work whose cost depends on a value's shape. Small jobs run in the server, and large ones in a converter process. */

import { isCollection } from "../../formats/collections.ts";
import { bufferBytes, LONG_MESSAGE } from "../../object/long-text.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { valuesOf } from "../../store/access.ts";
import type { Lease } from "../../store/read/lease.ts";
import type { Store } from "../../store/store.ts";
import type { ServerCall } from "../context.ts";
import type { Converted, Job } from "../converters/converter-messages.ts";
import type { RequestHead } from "../http/message.ts";
import { withLongTables } from "../preview/long-tables.ts";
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
  readonly allowClasses: boolean;
  /** Ends waits. Undefined in a converter, which is killed instead. */
  signal(): AbortSignal | undefined;
  /** Raises a converter's memory limit for more input, such as the result of decompressing. */
  readonly countInput?: ((bytes: number) => void) | undefined;
  /** Whether the job runs on the server's event loop, and so may throw `SlowJob`. */
  readonly isInServer?: boolean;
}

/** Thrown before a job has changed anything, so that a converter runs it instead. */
export class SlowJob extends Error {}

export function jobCallOf(call: ServerCall, store: Store, name: string): JobCall {
  const { request, query, context } = call;
  const { maxBody, allowClasses } = context.settings;
  return { request, query, store, name, maxBody, allowClasses, isInServer: true, signal: () => requestSignal(call) };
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
  const { directory, checksum, maxBody, maxExpansion, allowClasses } = call.context.settings;
  const job: Job = {
    kind,
    settings: { directory, checksum, maxBody, maxExpansion, allowClasses },
    store: store.name,
    name,
    request: { method, headers },
    query: String(query),
    bodyBytes: body.length,
  };
  return call.context.converters.run(job, body, isShared ? undefined : disconnectSignal(call));
}

/** Awaits the in-process `attempt`. Runs the job in a converter if `attempt` is missing or throws `SlowJob`. */
export async function orConvert<T>(
  call: ServerCall,
  job: JobCall,
  kind: Job["kind"],
  body: Uint8Array | undefined,
  attempt: Promise<T> | undefined,
): Promise<T> {
  try {
    if (attempt !== undefined) return await attempt;
  } catch (error) {
    if (!(error instanceof SlowJob)) throw error;
  }
  return (await convert(call, job, kind, body)).result as T;
}

/** Leases an object. Its value is `LONG_MESSAGE` if it is slow to decode. */
export function leaseQuickly(store: Store, ref: ObjectRef): Lease<unknown> {
  return withLongTables(() => valuesOf(store).codec.decoder.withLongMessages(() => store.lease(ref)));
}

/** Returns the total size of the named value's out-of-band buffers, and whether the value is slow to decode. */
export function storedValueOf({ store, name }: JobCall): { bytes: number; isLong: boolean; isCollection?: boolean } {
  try {
    using lease = leaseQuickly(store, lookUp(store, name));
    const { buffers, value } = lease;
    return { bytes: bufferBytes(buffers), isLong: value === LONG_MESSAGE, isCollection: isCollection(value) };
  } catch {
    // The job itself reports a missing or damaged value, if it needs that value.
    return { bytes: 0, isLong: false };
  }
}

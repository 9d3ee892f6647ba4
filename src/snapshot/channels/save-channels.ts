import { optionsOf } from "../../channel/options.ts";
import { byDelivery, type Queued, unlessGone } from "../../channel/queued.ts";
import { QueuedFlag } from "../../native/code.ts";
import { QueuedRow } from "../../native/layout.ts";
import type { EncodedValue } from "../../object/item.ts";
import type { Store } from "../../store/store.ts";
import type { StructureRecord } from "../format/save-format.ts";
import { holdsHandle } from "../objects/handles.ts";
import { type ChannelRecord, INLINE_BYTES, type SavedMessage } from "../records.ts";
import { type Listing, listForSave } from "./list-channels.ts";

/** Size limits at which a record is flushed, because a load adds all of its messages in one critical section. */
const RECORD_MESSAGES = 256;
const RECORD_BYTES = 2 ** 18;

export function* channelRecords(store: Store, save: number): Generator<StructureRecord | undefined, void> {
  using held = new DisposableStack();
  for (const listing of yield* listForSave(store, held)) yield* recordsOf(store, listing, save);
}

// Messages are read by object ref, so they are found even after a move. If the object is gone, they were consumed.
function* recordsOf(store: Store, listing: Listing, save: number): Generator<StructureRecord, void> {
  const { channel, dropped, unixMs: at } = listing;
  const all = listing.messages.splice(0).sort(byDelivery);
  const common = { name: channel.name, save, options: optionsOf(channel.words), at, dropped, total: all.length };
  let first = 1;
  let bytes = 0;
  const batch: SavedMessage[] = [];
  const flush = (more?: { ended: true }) => {
    const fields = { type: "channel", ...common, ...more, first, messages: batch.splice(0) } satisfies ChannelRecord;
    first += fields.messages.length;
    bytes = 0;
    return { fields };
  };
  for (const queued of all) {
    const value = unlessGone(() => inlineValueOf(store, queued));
    if (value === undefined) continue;
    const holdsHandles = value !== null && holdsHandle({ inband: value, buffers: [], references: [] });
    // A message saved as an object gets its own record, because the whole record is skipped if that object is gone.
    if ((value === null || holdsHandles) && batch.length > 0) yield flush();
    const message = { ...(value && { value }), ...detailsOf(store, queued, listing.nowMs) };
    batch.push(message);
    bytes += (value?.length ?? 0) + (message.failure?.length ?? 0);
    if (value === null) yield { ...flush(), objects: [queued.refIn(store)] };
    else if (holdsHandles) yield { ...flush(), holdsHandles };
    else if (batch.length === RECORD_MESSAGES || bytes >= RECORD_BYTES) yield flush();
  }
  yield flush(listing.hasEnded ? { ended: true } : undefined);
}

/** Returns a copy of a small message's bytes, or null if the message must be saved as an object. */
function inlineValueOf(store: Store, queued: Queued): Uint8Array | null {
  const bytes = queued.wide(QueuedRow.bytes);
  if (bytes > INLINE_BYTES) return null;
  return store.lease(queued.refIn(store)).useInternally(leased => {
    const { inband, buffers, references } = leased as EncodedValue;
    const offset = queued.word(QueuedRow.offset);
    return buffers.length + references.length > 0 ? null : inband.slice(offset, offset + bytes);
  });
}

function detailsOf(store: Store, queued: Queued, nowMs: number): SavedMessage {
  // A reboot is not the message's fault, so the attempt that it interrupts must not be counted against `maxAttempts`.
  const attempts = queued.word(QueuedRow.attempts) - Number(queued.has(QueuedFlag.LIMITED));
  const delay = Math.min(queued.wide(QueuedRow.dueMs) - nowMs, Number.MAX_SAFE_INTEGER);
  const failure = queued.failureBytes(store);
  return {
    sent: queued.word(QueuedRow.sentS),
    ...(attempts > 0 && { attempts }),
    ...(delay > 0 && { delay }),
    ...(queued.has(QueuedFlag.SUSPECT) && { suspect: true }),
    ...(failure && { failure }),
  };
}

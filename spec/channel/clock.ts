import { REDELIVERY_BACKOFF_MS } from "../../src/channel/timeouts.ts";
import { CHANNEL_LEAD_AT } from "../../src/native/layout.ts";
import { arrayOver } from "../../src/native/views.ts";
import type { Store } from "../../src/store/store.ts";
import { StructureKind } from "../../src/store/structure-name.ts";

export const HOUR = 3_600_000;

/** Moves a channel's clock for all processes, without running any of their timers. */
export function advanceClock(store: Store, channel: string, ms: number): void {
  const { structures } = store.internals;
  const structure = structures.open(StructureKind.channel, channel, { bytes: 0, isPersistent: false })!;
  Atomics.add(arrayOver(Uint32Array, structure.buffer), CHANNEL_LEAD_AT / 4, ms);
  structures.close(structure);
}

/** Until the end of the block, `each` delays a failed message by an hour, so that waiting for it is a hang. */
export function endlessBackoff(): Disposable {
  const before = { ...REDELIVERY_BACKOFF_MS };
  Object.assign(REDELIVERY_BACKOFF_MS, { initial: HOUR, max: HOUR });
  return { [Symbol.dispose]: () => void Object.assign(REDELIVERY_BACKOFF_MS, before) };
}

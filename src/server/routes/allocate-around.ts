import { Encoder } from "../../codec/index.ts";
import type { Store } from "../../store/store.ts";
import type { Draft } from "../../store/write/draft.ts";
import { CONDITION, type ConditionalPutOptions } from "../../store/write/put-condition.ts";
import type { ServerCall } from "../context.ts";
import { requestSignal } from "./call.ts";

/**
 * Allocates a draft for a value that wraps a single buffer, to be filled from the request body. `around` builds the
 * value from a placeholder, which it must not read: only the buffer's type and length are encoded.
 */
export function allocateAround(
  call: ServerCall,
  { internals: { drafts } }: Store,
  bytes: number,
  options: ConditionalPutOptions,
  around: (buffer: ArrayBuffer) => unknown,
): Promise<Draft<Uint8Array<ArrayBuffer>>> {
  const placeholder = drafts.segment.placeholder(bytes);
  try {
    const inband = new Encoder({ bufferThreshold: 1 }).encode(around(placeholder));
    const message = { inband, buffers: [bytes], references: [] };
    return drafts
      .allocateMessageAsync(message, options, () => ({ signal: requestSignal(call) }))
      .then(draft => Object.assign(draft, { condition: options[CONDITION] }));
  } finally {
    placeholder.transfer(0);
  }
}

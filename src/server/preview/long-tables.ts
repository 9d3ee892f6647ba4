import { readMessages } from "../../arrow/ipc/messages.ts";
import { withStandIn } from "../../arrow/stand-in.ts";
import { isLongMessage, LONG_MESSAGE } from "../../object/long-text.ts";

/** Calls `read`. An uploaded table of very many small batches, which is slow to open, decodes as `LONG_MESSAGE`. */
export function withLongTables<R>(read: () => R): R {
  return withStandIn(stream => {
    const metadataBytes = readMessages(stream).messages.reduce((rest, { body }) => rest - body.length, stream.length);
    return isLongMessage(metadataBytes, [stream]) ? LONG_MESSAGE : undefined;
  }, read);
}

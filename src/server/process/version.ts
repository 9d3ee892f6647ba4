import { version } from "../../../package.json" with { type: "json" };
import { ENVELOPE_FORMAT } from "../../codec/wire/constants.ts";
import protocol from "../../tasks/protocol.json" with { type: "json" };

/** What the CLI and the server report about this release. Only for display: no compatibility check reads `version`. */
export const VERSION_INFO = {
  version,
  /** The store layout. */
  layout: protocol.layout,
  /** Processes can share a store, a pool or a cluster only if theirs are equal. */
  sharing: protocol.sharing,
  /** The newest message format that this release reads and writes. */
  messageFormat: ENVELOPE_FORMAT as number,
} as const;

import packageJson from "../../../package.json" with { type: "json" };
import { ENVELOPE_FORMAT } from "../../codec/wire/constants.ts";
import protocol from "../../tasks/protocol.json" with { type: "json" };

/** What the CLI and the server report about this release. Only for display: no compatibility check reads `version`. */
export const VERSION_INFO = {
  version: packageJson.version,
  /** The store layout. Processes can share a store only if theirs are equal. */
  layout: protocol.layout,
  /** The newest message format that this release reads and writes. */
  messageFormat: ENVELOPE_FORMAT as number,
} as const;

import packageJson from "../../package.json" with { type: "json" };
import { ENVELOPE_FORMAT } from "../codec/wire/constants.ts";
import protocol from "../tasks/protocol.json" with { type: "json" };

/** What the CLI and the server report about this release. Only for display: no compatibility check reads `version`. */
export interface VersionInfo {
  readonly version: string;
  /** The store layout. Processes can share a store only if theirs are equal. */
  readonly layout: number;
  /** The newest message format that this release reads and writes. */
  readonly messageFormat: number;
}

export const VERSION_INFO: VersionInfo = {
  version: packageJson.version,
  layout: protocol.layout,
  messageFormat: ENVELOPE_FORMAT,
};

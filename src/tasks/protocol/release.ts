/** The processes of a pool and the nodes of a cluster work together only if their releases have the same sharing number. */

import { version } from "../../../package.json" with { type: "json" };
import { sharing } from "../protocol.json" with { type: "json" };

/** How a process introduces itself. Every release must keep these fields. Those up to 0.8 send neither. */
export interface Release {
  /** Raise it in protocol.json for any change that another process, worker or node would misread. */
  readonly sharing?: number | undefined;
  /** The package's version. Only for messages. */
  readonly release?: string | undefined;
}

export const OWN_RELEASE = { sharing, release: version } as const satisfies Release;

export function canShareWith(other: Release): boolean {
  return other.sharing === OWN_RELEASE.sharing;
}

/** Says that `who` has the release `other`, and that `self`, which describes this process, has a different one. */
export function describeMismatch(who: string, other: Release, self: string): string {
  return `${who} has ${describe(other)}, which cannot work with ${describe(OWN_RELEASE)} of ${self}`;
}

function describe({ sharing = 0, release = "0.8 or earlier" }: Release): string {
  return `release ${release} (sharing number ${sharing})`;
}

import { PlasmidError } from "../base/errors.ts";

/**
 * A peer has refused a request, or sent an invalid frame. The code is `ERR_PLASMID_LINK` for a missing or invalid
 * signature, or else that of the peer's own error.
 */
export class LinkError extends PlasmidError {}

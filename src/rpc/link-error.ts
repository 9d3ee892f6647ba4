import { PlasmidError } from "../base/errors.ts";

/**
 * A node refuses the request of another one. The codes of links are `ERR_PLASMID_LINK`, if the request is not signed as it must be, and
 * `ERR_PLASMID_LINK_VERSION`, if the nodes have no version in common. A client also gets the codes of other errors.
 */
export class LinkError extends PlasmidError {}

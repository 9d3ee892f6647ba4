import { HeldBy } from "../../src/native/code.ts";
import { structuresOf } from "../../src/store/access.ts";
import { LOCAL_CALLS, type Prepare } from "../crowds/calls.ts";

/** The calls that are counted in a crowded store. */
export const CROWD_CALLS: Readonly<Record<string, Prepare>> = {
  ...LOCAL_CALLS,
  // A stream of frames does this every few frames.
  "search for garbage"({ store }) {
    const { core, at } = structuresOf(store).segment;
    return () => core.plasmid_collectable(at, HeldBy.HERE);
  },
};

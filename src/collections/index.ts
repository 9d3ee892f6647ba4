/** Maps, sets and lists that are read from a store in place, one entry at a time. */
import { registerModule } from "../codec/index.ts";
import { MODULE } from "./format.ts";
import { SharedList } from "./shared-list.ts";
import { SharedMap } from "./shared-map.ts";
import { SharedSet } from "./shared-set.ts";

export type { Bound, Key, ScalarKey } from "./keys.ts";
export type { PathIn, Step, ValueAt } from "./path.ts";
export type { RangeOptions } from "./read/ranges.ts";
export type { CollectionOptions } from "./source.ts";
export { SharedList, SharedMap, SharedSet };

registerModule(MODULE, { SharedList, SharedMap, SharedSet });

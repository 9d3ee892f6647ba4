import type { Governor } from "../../gc/governor.ts";
import type { Segment } from "../../native/segment.ts";
import type { ObjectCodec } from "../../object/object-codec.ts";
import type { Refs } from "../refs.ts";
import type { SpaceReclaimer } from "../space/space-reclaimer.ts";
import type { LockGate } from "../wait/lock-gate.ts";

export interface WriteDeps {
  readonly segment: Segment;
  readonly codec: ObjectCodec;
  readonly refs: Refs;
  readonly reclaimer: SpaceReclaimer;
  readonly gc: Governor;
  readonly lock: LockGate;
}

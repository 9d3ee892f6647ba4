import { CapacityError } from "../../base/errors.ts";
import { parseSize, type Size } from "../../base/size.ts";
import { isInProcess } from "../../native/backend.ts";
import { Code } from "../../native/code.ts";
import type { Segment } from "../../native/segment.ts";
import { warnIfBeyondMemory } from "./directory.ts";

/** Raises the capacity of a store. @throws as `Store.resize`. */
export function resizeStore(segment: Segment, capacity: Size): void {
  const { core, at, name } = segment;
  const bytes = parseSize(capacity, "capacity");
  const code = core.plasmid_resize(at, bytes);
  if (code === Code.CAPACITY && isInProcess()) {
    const what = "an in-process store cannot be resized";
    throw new CapacityError(what, { store: name }, "Open it with the capacity that it needs.");
  }
  // Omit the error's default advice, which is about opening a store.
  if (code === Code.CAPACITY) throw new CapacityError(String(core.plasmid_detail()), { store: name }, "");
  segment.check(code);
  warnIfBeyondMemory(name, bytes);
}

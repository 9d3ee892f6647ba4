import { inspectorOf } from "../store/access.ts";
import type { Store } from "../store/store.ts";
import { prefixOfKind, StructureKind } from "../store/structure-name.ts";

/** Yields the names of a store's structures of one kind, and undefined after each short step of the scan. */
export function* namesOfKind(store: Store, kind: keyof typeof StructureKind): Generator<string | undefined, void> {
  for (const rows of inspectorOf(store).pages({ patterns: [prefixOfKind(StructureKind[kind])] })) {
    for (let row = 0; row < rows.count; row++) {
      const { structure } = rows.names(row);
      if (structure?.kind === kind) yield structure.name;
    }
    yield;
  }
}

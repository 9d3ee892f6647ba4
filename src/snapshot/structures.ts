import { objectsOf } from "../store/admin/object-info.ts";
import { prefixOfKind, StructureKind } from "../store/structure-name.ts";
import { Counter } from "../sync/counter.ts";
import { SaveFileError } from "../transfer/save-format.ts";
import type { Structures } from "../transfer/structures.ts";

/** The records of counters. */
export const STRUCTURES: Structures = {
  *records(store) {
    const scan = { patterns: [prefixOfKind(StructureKind.counter)] };
    for (const { structure } of objectsOf(store.internals.segment, undefined, scan)) {
      if (structure?.kind !== "counter") continue;
      const { name, value } = new Counter(store, structure.name);
      yield { fields: { type: "counter", name, value: String(value) } };
    }
  },

  check({ type, name, value }) {
    if (type !== "counter" || typeof name !== "string" || typeof value !== "string" || !/^-?\d{1,19}$/.test(value))
      throw new SaveFileError("a record has an unknown type: a newer version may have written it");
  },

  restorer: store => ({
    restore({ fields }) {
      new Counter(store, fields.name as string).add(BigInt(fields.value as string));
      return true;
    },
    skip() {},
    finish() {},
    [Symbol.dispose]() {},
  }),
};

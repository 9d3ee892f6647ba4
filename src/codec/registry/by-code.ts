import type { Composite, PayloadReader } from "../extension.ts";
import { functionType } from "../functions/function-type.ts";
import { reduced, serialized } from "../types/custom.ts";
import { instance } from "../types/instance.ts";
import { named } from "../types/named.ts";
import { scalarReaders } from "../types/scalars.ts";
import { sparseArray } from "../types/sparse-array.ts";
import { symbolReaders } from "../types/symbols.ts";
import { composites, leaves } from "./by-prototype.ts";
import { withExtras } from "./with-extras.ts";

// Every extension type joins the codec here.

/** Readers by extension type, 0 to 255; the negative types are the upper half. */
export const readerByCode: readonly (PayloadReader | undefined)[] = byCode([
  ...scalarReaders,
  ...symbolReaders,
  ...named.readers,
  ...leaves.flatMap(leaf => [...leaf.readers]),
]);

/** Composites by extension type. */
export const compositeByCode: readonly (Composite | undefined)[] = byCode(
  (
    [
      ...composites,
      sparseArray,
      withExtras,
      instance,
      reduced,
      serialized,
      functionType,
    ] as unknown as readonly Composite[]
  ).map(composite => [composite.code, composite]),
);

function byCode<T>(entries: readonly (readonly [number, T])[]): (T | undefined)[] {
  const table = new Array<T | undefined>(256).fill(undefined);
  for (const [code, entry] of entries) table[code] = entry;
  return table;
}

import { Encoder } from "../../../codec/index.ts";
import type { EncodedValue } from "../../../object/item.ts";
import { idText, type ObjectRef } from "../../../object/ref.ts";
import { InternalName } from "../../../store/admin/internal-objects.ts";
import type { Store } from "../../../store/store.ts";

/**
 * A keeper is a small container with a local name. It retains the object of a published name that was adopted in a drain, or
 * published over HTTP. With a plain pin, a restarted server would not know to release the object when the name is withdrawn.
 */
const PREFIX = InternalName.published;

function keeperName(name: string, ref: ObjectRef): string {
  return `${PREFIX}${idText(ref)}/${Bun.hash(name).toString(16)}`;
}

export function isKeeper(localName: string | undefined): boolean {
  return localName?.startsWith(PREFIX) === true;
}

/** `store` must have been opened with `openMessages`. @throws StoreFullError, FreedError, ObjectLostError */
export async function addKeeper(store: Store, name: string, ref: ObjectRef): Promise<void> {
  const encoder = new Encoder({ acceptReferences: true });
  const value: EncodedValue = { inband: encoder.encode({ name, ref }), buffers: [], references: [ref] };
  using _ = await store.putAsync(value, { name: keeperName(name, ref), replace: true });
}

export function removeKeeper(store: Store, name: string, ref: ObjectRef): void {
  if (store.contains(keeperName(name, ref))) store.free(keeperName(name, ref));
}

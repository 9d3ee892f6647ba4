import { isRefText } from "../../object/ref.ts";
import { valuesOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import type { UpdateOptions } from "../../store/update/update-options.ts";
import type { WaitOptions } from "../../store/wait/wait-options.ts";
import { UsageError } from "./command.ts";

/** Updates a name. Like `plasmid get`, it never runs code from the old value, and doesn't need its classes. */
export async function updateName(
  store: Store,
  name: string,
  change: (old: unknown) => unknown,
  options: UpdateOptions & WaitOptions,
): Promise<void> {
  if (isRefText(name)) throw new UsageError("a ref names one immutable version: to change entries, give the name");
  valuesOf(store).codec.disallowUserCode();
  await store.updateAsync(name, change, options);
}

import { StoreDestroyedError, StoreNotFoundError } from "../base/errors.ts";
import { attachmentOf, inspectorOf } from "../store/access.ts";
import { openMessages, type Store } from "../store/store.ts";

/** Opens a store again, for its encoded values. Saving and loading then needs none of the application's classes. */
export function messagesOf(owner: Store): Store {
  const { segment, gc } = attachmentOf(owner);
  const { id } = inspectorOf(owner);
  let store: Store | undefined;
  try {
    store = openMessages(owner.name, { directory: segment.directory, gc: gc.mode, mustExist: true, convert: false });
    if (inspectorOf(store).id === id) return store;
  } catch (error) {
    if (!(error instanceof StoreNotFoundError)) throw error;
  }
  store?.close();
  throw new StoreDestroyedError("the store was destroyed", { store: owner.name });
}

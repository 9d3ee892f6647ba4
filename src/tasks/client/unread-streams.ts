import type { ObjectRef } from "../../object/ref.ts";

interface Canceller {
  cancel(result: ObjectRef): void;
}

const unread = new FinalizationRegistry(
  ({ pool, end }: { readonly pool: WeakRef<Canceller>; readonly end: ObjectRef }) => pool.deref()?.cancel(end),
);

/** Cancels a stream's task once the stream is garbage collected. `end` is the task's result, as a non-owning ref. */
export function endWhenDropped(stream: object, pool: Canceller, end: ObjectRef): void {
  unread.register(stream, { pool: new WeakRef(pool), end }, stream);
}

/** Undoes `cancelWhenDropped`, because the stream was serialized and another process may read it. */
export function keepUnread(stream: object): void {
  unread.unregister(stream);
}

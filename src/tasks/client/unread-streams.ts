import type { ObjectRef } from "../../object/ref.ts";

interface Canceller {
  cancel(result: ObjectRef): void;
}

const unread = new FinalizationRegistry(
  ({ pool, end }: { readonly pool: WeakRef<Canceller>; readonly end: ObjectRef }) => pool.deref()?.cancel(end),
);

/** Ends the task of a stream when nobody can read it any more. `end`: the result of the task, which must not keep its object. */
export function endWhenDropped(stream: object, pool: Canceller, end: ObjectRef): void {
  unread.register(stream, { pool: new WeakRef(pool), end }, stream);
}

/** Another process may read the stream from now on. */
export function keepUnread(stream: object): void {
  unread.unregister(stream);
}

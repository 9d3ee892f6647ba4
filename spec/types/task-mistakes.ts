/** Calls that would fail at run time. package-types.spec.ts checks that each error contains the text of its comment. */
import type { ObjectRef } from "plasmid-store";
import { actor, type Pool, task } from "plasmid-store/tasks";

declare const meta: ImportMeta;
declare const pool: Pool;
declare const ref: ObjectRef<string>;

const takesRef = task(meta, "takesRef", (text: ObjectRef<string>) => text);
const mayTakeRef = task(meta, "mayTakeRef", (n: number, text?: ObjectRef<string>) => [n, text]);
const takesEither = task(meta, "takesEither", (text: ObjectRef<string> | number) => text);
const takesRefs = task(meta, "takesRefs", (...refs: ObjectRef[]) => refs);
const add = task(meta, "add", (a: number, b: number) => a + b);
const sync = task(meta, "sync", function* (n: number) {
  yield n;
});
const async = task(meta, "async", async function* (n: number) {
  yield n;
});
const annotated = task(meta, "annotated", function* (n: number): IterableIterator<number> {
  yield n;
});
class Lines {
  text: ObjectRef<string>;
  constructor(text: ObjectRef<string>) {
    this.text = text;
  }
  load(text?: ObjectRef<string>) {
    return text;
  }
}
const Reader = actor(meta, "Reader", Lines);
const reader = await Reader.lookup("reader");

// @ts-expect-error: nest the ref
takesRef.submit(ref);
// @ts-expect-error: nest the ref
takesRef.with({ timeout: 1 }).submitAsync(ref);
// @ts-expect-error: nest the ref
mayTakeRef.submit(1, ref);
// @ts-expect-error: nest the ref
takesEither.submit(ref);
// @ts-expect-error: nest the ref
takesRefs.submit(ref);
// @ts-expect-error: nest the ref
pool.run(takesRef, ref);
// @ts-expect-error: nest the ref
pool.map(takesRef, [ref]);
// @ts-expect-error: nest the ref
pool.map(mayTakeRef, [1], { args: [ref] });
// @ts-expect-error: nest the ref
Reader.create({ args: [ref] });
// @ts-expect-error: nest the ref
Reader.getOrCreate({ name: "reader", args: [ref] });
// @ts-expect-error: nest the ref
reader.load(ref);
// @ts-expect-error: nest the ref
reader.call.load(ref);

// @ts-expect-error: write for await
pool.run(sync, 1);
// @ts-expect-error: write for await
pool.run(async.with({ timeout: 1 }), 1);
// @ts-expect-error: write for await
pool.run(annotated, 1);

// @ts-expect-error: pass the other arguments
pool.map(add, [1]);
// @ts-expect-error: pass the other arguments
pool.map(add, [1], { chunk: 2 });
// @ts-expect-error: pass the other arguments
pool.mapIterable(add, [1]);
// @ts-expect-error: nest the ref
Reader.createGroup({ size: 2, args: [ref] });

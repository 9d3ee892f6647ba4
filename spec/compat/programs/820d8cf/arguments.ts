// Passes arguments of wrong types, as JavaScript programs do. The first released version ignored or converted them.
import { ObjectRef, Store } from "plasmid";
import { decode, encode, encodeAsync } from "plasmid/codec";

// Later versions warn.
process.emitWarning = () => {};

const say = (what: string, value: unknown) => console.log(`${what}:`, JSON.stringify(value));

using store = Store.open(`arguments-${process.pid}`, { capacity: "4MiB", lifetime: "last-close" });
const ref = store.put(1, { name: "a" });
const stateOf = (object: ObjectRef) => {
  const { name, pins } = [...store.objects()].find(info => info.ref === String(object))!;
  store.free(object);
  return { name, pins };
};
/** Calls a method that took no options with one more argument. */
const call = (owner: object, method: string, ...args: unknown[]): unknown =>
  Reflect.apply(Reflect.get(owner, method), owner, args);

for (const wrong of [5000, "name", true, ["a"], new Map()] as never[]) {
  const later = store.get("later", wrong);
  const sealed = store.put(2, { name: "later" });
  say("get", [await store.get("a", wrong), await store.get(["a"], wrong), store.getSync("a", wrong), await later]);
  store.free(sealed);
  say("wait", await store.wait(["a"], wrong));
  say("put", [store.put(1, wrong), await store.putAsync(1, wrong), ...store.putMany([1, 2], wrong)].map(stateOf));
  const drafts = [store.allocate(Uint8Array, 4, wrong), store.allocateUnsafe(Uint8Array, 4, wrong)];
  say(
    "allocate",
    drafts.map(draft => stateOf(draft.seal())),
  );
  say("export", ref.equals(call(store, "parse", call(ref, "export", wrong), wrong) as ObjectRef));
  say("admin", [call(store, "check", wrong), typeof call(store, "trim", wrong), typeof call(store, "objects", wrong)]);
  await store.subscribe(wrong).return();
  say("list", Array.isArray(Store.list(wrong)));
  say("codec", [decode(encode([1], wrong), wrong), decode(await encodeAsync([2], wrong))]);
}

for (const pin of ["true", "false", "", 1, 0] as never[]) {
  const refs = [store.put(1, { pin }), store.put(new Uint8Array(50_000), { name: "b", pin })];
  refs.push(await store.putAsync(1, { pin }), store.allocate(Uint8Array, 4, { pin }).seal());
  say(`pin ${JSON.stringify(pin)}`, refs.map(stateOf));
}
say("pin without a name", stateOf(store.put(1, { pin: "name" as never })));
store.put(1, { name: "b" });
say("replace", store.peek(store.put(2, { name: "b", replace: "yes" as never })));
say("names", store.putMany([1, 2], { names: "xy" as never }).map(stateOf));
for (const timeoutMs of ["5000", -1, Number.NaN] as never[]) say("timeoutMs", await store.get("a", { timeoutMs }));

const text = String(ref);
for (const like of [ref, Buffer.from(text), text.match(/.+/)] as never[])
  say("parse", ObjectRef.parse(like).equals(ref));
say("clone", ref.equals(structuredClone({ ref }).ref));
{
  using _draft = store.allocate(Uint8Array, 4, { name: "draft" });
  say("free the name of a draft", store.free("draft"));
}
{
  using again = Store.open(store.name, { capacity: 0 });
  say("capacity 0", again.peek("a"));
}
say("lists", decode(encode([3], { buffers: false as never, shared: null as never })));
for (const maxDepth of ["9", Number.NaN] as never[]) say("maxDepth", decode(encode([[4]]), { maxDepth }));

// Meets errors as programs of the first released version do: by class, by name and by code.
import * as plasmid from "plasmid";
import { DecodeError, EncodeError, explain, PlasmidError, Store, StoreError } from "plasmid";

const say = (what: string, value: unknown) => console.log(`${what}:`, value);

async function errorOf(work: () => unknown): Promise<unknown> {
  try {
    await work();
  } catch (error) {
    return error;
  }
  return undefined;
}

using store = Store.open(`errors-${process.pid}`, { capacity: "1MiB", lifetime: "last-close" });
store.put(1, { name: "taken" });
const freed = store.put(2);
store.free(freed);
const failing: Record<string, () => unknown> = {
  ObjectNotFoundError: () => store.pin("nothing"),
  NameTakenError: () => store.put(3, { name: "taken" }),
  StoreFullError: () => store.put(new Uint8Array(2 ** 21)),
  FreedError: () => store.get(freed),
  NotPinnedError: () => store.unpin("taken"),
  TimedOutError: () => store.get("nothing", { timeoutMs: 1 }),
  AbortedError: () => store.get("nothing", { signal: AbortSignal.abort("enough") }),
  BadNameError: () => Store.open("", {}),
  InvalidArgumentError: () => Store.open("x", { capacity: -1 }),
  StoreNotFoundError: () => Store.destroy("there is none"),
  EncodeError: () => store.put(new WeakMap()),
};
for (const [name, work] of Object.entries(failing)) {
  const error = (await errorOf(work)) as InstanceType<typeof PlasmidError>;
  const Type = (plasmid as Record<string, unknown>)[name] as typeof PlasmidError;
  say(name, [error.name, error.code, error instanceof Type, error instanceof StoreError, error instanceof Error]);
}
const full = (await errorOf(() => store.put(new Uint8Array(2 ** 21)))) as InstanceType<typeof plasmid.StoreFullError>;
say("full", [full.store === store.name, typeof full.bytes, typeof full.largest, Array.isArray(full.holders)]);
const { decode } = await import("plasmid/codec");
const broken = (await errorOf(() => decode(Uint8Array.of(0x92, 1)))) as DecodeError;
say("DecodeError", [broken instanceof DecodeError, broken.offset, broken.path, broken.code]);
const bad = (await errorOf(() => explain({ a: [new WeakSet()] }))) as EncodeError;
say("path", [bad instanceof EncodeError, bad.path]);

class OwnError extends PlasmidError {}
say("a class of the program's own", new OwnError("ERR_OWN", "message").name);

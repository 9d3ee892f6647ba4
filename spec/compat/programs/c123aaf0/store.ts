// Uses what this release added to stores and to the codec, with tensors and Arrow tables.
import * as flechette from "@uwdata/flechette";
import { Current, Follower, Store } from "plasmid-store";
import { useArrow } from "plasmid-store/arrow";
import { decode, encode } from "plasmid-store/codec";
import { fromNpy, Tensor, toNpy } from "plasmid-store/tensor";

const say = (what: string, value: unknown) => console.log(`${what}: ${JSON.stringify(value)}`);
const keys = (what: string, value: object) => console.log(`keys ${what}: ${Object.keys(value).sort().join(" ")}`);

using store = Store.open("store", {
  capacity: "4MiB",
  lifetime: "last-close",
  eviction: "lru",
  checksum: true,
  privateViews: "1MiB",
  convert: true,
});
say("shared", store.shared);

const current = store.current<number>("version");
const follower = store.follow<number>("version", { whenUnbound: "end" });
store.put(1, { name: "version", pin: "name" });
say("current", [current instanceof Current, (await current.ready).value, current.ref?.equals(store.find("version")!)]);
say("follow", [follower instanceof Follower, await follower.next()]);
store.put(2, { name: "version", pin: "name", replace: true });
say("newest", [current.value, await follower.next(), await follower.return()]);
store.touch("version");

const draft = await store.allocateAsync({ x: [Float64Array, 2], inner: { y: [Int32Array, 1] } }, { name: "draft" });
draft.view.x.fill(0.5);
draft.view.inner.y[0] = 7;
const sealed = draft.seal();
say(
  "lease",
  store.lease(sealed).use(({ x, inner }) => [...x, ...inner.y]),
);
{
  using ref = store.put("exported");
  say("adopt", await store.get(store.parse(ref.export({ ttlMs: 60_000 }), { adopt: true })));
  say("owner", await store.get(store.parse(ref.export({ owner: "process" }))));
}

const info = [...store.objects()].find(({ name }) => name === "version")!;
keys("object", info);
say("pinned", [info.pinned.byName, info.pinned.forGood]);
store.check({ payloads: true });
store.resize("8MiB");
keys("stats", store.stats());
say("resized", [store.stats().capacity, typeof store.trim({ unit: "bytes" })]);

class Unregistered extends Error {}
say("plainErrors", (decode(encode(new Unregistered("plain"), { plainErrors: true })) as Error).message);

const tensor = await store.get(store.put(new Tensor(Float32Array.of(1, 2, 3, 4, 5, 6), [2, 3])));
say("tensor", [tensor.dtype, tensor.shape, tensor.strides, tensor.size, tensor.get(1, 2), tensor.data.length]);
say("views", [tensor.slice(null, [0, 2]).toArray(), tensor.transpose().copy().reshape(6).toArray()]);
say("npy", [fromNpy(toNpy(tensor)).toArray(), Bun.SHA256.hash(toNpy(tensor), "hex")]);

useArrow(flechette, { useBigInt: false });
const table = await store.get(store.put(flechette.tableFromArrays({ id: [1, 2], city: ["Oslo", null] })));
say("table", table.toArray());

// Objects that contain refs keep their children alive; an unnamed object goes with its last holder.
// Run: node examples/refs.ts
import { ObjectRef, Store } from "plasmid-store";

interface Leaf {
  label: string;
  data: Uint8Array;
}
interface Tree {
  leaves: ObjectRef<Leaf>[];
}

using store = Store.open("refs", { capacity: "32MiB", lifetime: "last-close" });

const pinned = store.parse<Tree>(putTree("pinned"));
const unpinned = putTree("unpinned");
console.log(`two trees: ${[...store.objects()].length} objects`);

// Only its pin holds the second tree, so it goes with that. The first tree stays.
store.unpin(unpinned);
console.log("the unpinned tree exists:", store.contains(ObjectRef.parse(unpinned)));
const { leaves } = await store.get(pinned);
console.log("leaves of the pinned tree:", (await store.get(leaves)).map(leaf => leaf.label).join(", "));

// free() removes an object immediately, even if it is still referenced. The refs in `leaves` keep the leaves alive.
store.free(pinned);
console.log("after free:", await store.get(pinned).catch(error => error.code));
console.log("a leaf that is still referenced:", (await store.get(leaves[0]!)).label);

/** Puts a root with refs to three leaves. Exporting its ref as a string pins the root, and with it the leaves. */
function putTree(label: string): string {
  const leaves = [1, 2, 3].map(i => store.put<Leaf>({ label: `${label} ${i}`, data: new Uint8Array(1 << 20) }));
  using root = store.put<Tree>({ leaves });
  return root.export();
}

// Counts leases, and passes a ref as JSON from a process that has exited, as the guide of the first released version did.
import { Store } from "plasmid";

using store = Store.open(process.argv[2] ?? `lifetimes-${process.pid}`, { capacity: "1MiB", lifetime: "last-close" });

if (process.argv[2] !== undefined) {
  console.log(JSON.stringify({ result: store.put({ total: 42 }) }));
} else {
  const draft = store.allocate(Float32Array, 50_000);
  const filled = draft.view.fill(1);
  const ref = draft.seal();
  console.log("sealed:", filled.length, store.stats().leases);
  let escaped: Float32Array;
  {
    using lease = store.lease(ref);
    escaped = lease.value;
    {
      using second = store.lease(ref);
      console.log("two leases:", second.value.length, store.stats().leases);
    }
    console.log("one lease:", escaped.length, store.stats().leases);
  }
  console.log("no lease:", escaped.length, store.stats().leases);

  const { stdout } = Bun.spawnSync([process.execPath, import.meta.path, store.name]);
  const { result } = JSON.parse(stdout.toString()) as { result: string };
  for (let i = 0; i < 50; i++) store.put(new Uint8Array(100_000));
  const parsed = store.parse(result);
  console.log("from JSON:", JSON.stringify(store.peek(parsed)));
  store.unpin(parsed);
}

// Release shared memory explicitly, instead of waiting for the garbage collector.
// Run: node examples/lease.ts
import { Store } from "plasmid-store";

using store = Store.open("lease", { capacity: "16MiB", lifetime: "last-close" });

const ref = store.put({ samples: Float32Array.from({ length: 1_000_000 }, (_, i) => Math.sin(i)) });
let escaped: Float32Array | undefined;
store.lease(ref).use(({ samples }) => {
  // Reads 4 MB in place, without copying.
  console.log(`inside the callback: ${samples.length} samples, the loudest is ${loudest(samples).toFixed(3)}`);
  escaped = samples;
  console.log(`active leases: ${store.stats().leases}`);
});
// The lease ended with the callback, and no array can read reused memory: on Bun, those that were kept become empty. On
// Node.js, they retain the object until they are garbage collected.
console.log(`after the callback: ${escaped?.length} samples; active leases: ${store.stats().leases}`);

// A view retains the whole object. To keep only a little of it, copy that: slice() allocates private memory.
let kept: Float32Array;
{
  using lease = store.lease(ref);
  kept = lease.value.samples.slice(0, 3);
}
console.log(`kept: ${Array.from(kept, sample => sample.toFixed(3)).join(", ")}`);

function loudest(samples: Float32Array): number {
  let max = 0;
  for (let i = 0; i < samples.length; i++) max = Math.max(max, Math.abs(samples[i]!));
  return max;
}

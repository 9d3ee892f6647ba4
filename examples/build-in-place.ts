// Build a large array directly in shared memory, instead of copying it in.
// Run: node examples/build-in-place.ts
import { Store } from "plasmid-store";
import { isPart, startPart } from "./support/start-part.ts";

const [width, height] = [2048, 1024];

/** Runs in another process: waits for the picture, then prints it as ASCII art. */
export async function view(name: string): Promise<void> {
  using store = Store.open(name);
  const picture = await store.get<Uint8Array>("picture"); // waits until the draft is sealed
  for (let y = 0; y < height; y += 64) {
    let line = "";
    for (let x = 0; x < width; x += 32) line += " .:-=+*#%@"[Math.min(9, Math.floor(picture[y * width + x]! / 2))];
    console.log(line.trimEnd());
  }
}

if (!isPart) {
  using store = Store.open("build-in-place", { capacity: "64MiB", lifetime: "last-close" });
  const viewer = startPart(store, import.meta, view);
  // `allocateUnsafe` returns uninitialized memory, so every element must be written; `allocate` zero-fills it. If the
  // draft is never sealed (after an exception, for example), `using` aborts it.
  using draft = store.allocateUnsafe(Uint8Array, width * height, { name: "picture" });
  for (let i = 0; i < width * height; i++) {
    draft.view[i] = escapeTime(((i % width) / width) * 3 - 2.1, (Math.floor(i / width) / height) * 2.4 - 1.2);
  }
  draft.seal(); // the object is now immutable and visible to every process
  console.log(`sealed; the builder's own view now has length ${draft.view.length}`);
  await viewer;
}

/** Mandelbrot set: the number of iterations of z² + c before z leaves the circle of radius 2. */
function escapeTime(re: number, im: number): number {
  let [x, y, steps] = [0, 0, 0];
  while (steps < 99 && x * x + y * y < 4) [x, y, steps] = [x * x - y * y + re, 2 * x * y + im, steps + 1];
  return steps;
}

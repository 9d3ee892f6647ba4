// Starts itself with the preload, which this release added on Node.js.
import { execFileSync } from "node:child_process";
import { basename } from "node:path";
import { decode, encode } from "plasmid-store/codec";

const copy = <T,>(value: T) => decode(encode(value, { code: true }), { code: true }) as T;

function createCounter() {
  let count = 0;
  return { add: (n: number) => (count += n), total: () => count };
}

if (process.argv[2] === "preloaded") {
  const extension = ".ts";
  const stem = (path: string) => basename(path, extension);
  console.log(`sent on: ${copy(copy(stem))("src/index.ts")}`);
  const counter = copy(createCounter());
  counter.add(5);
  console.log(`shared variable: ${counter.total()}`);
} else {
  const flag = process.versions.bun ? "--preload" : "--import";
  execFileSync(process.execPath, [flag, "plasmid-store/capture", import.meta.filename, "preloaded"], {
    stdio: "inherit",
  });
}

import type { SharedMap } from "../../src/collections/index.ts";
import { task } from "../tasks/package.ts";

export const withoutFirst = task(import.meta, "withoutFirst", (map: SharedMap<string>, _other?: unknown) => ({
  rest: map.without(map.keys().take(1)),
  server: process.ppid,
}));

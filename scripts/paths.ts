import { join, resolve } from "node:path";

/** The root directory of the checkout. */
export const root = resolve(import.meta.dir, "..");

/** The presets of CMakePresets.json. */
export type Preset = "release" | "debug" | "asan" | "tsan";

/** The path of a preset's library. */
export function builtLibrary(preset: Preset): string {
  return join(root, "build", preset, "libplasmid.so");
}

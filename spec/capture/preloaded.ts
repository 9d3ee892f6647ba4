import { join } from "node:path";

/** The environment of a program in `directory` that uses the preload. Bun finds the preload in its bunfig.toml. */
export function preloaded(directory: string): NodeJS.ProcessEnv {
  return {
    ...process.env,
    PLASMID_CAPTURE_CACHE: join(directory, "cache"),
    ...(process.versions.bun === undefined && {
      NODE_OPTIONS: `${process.env.NODE_OPTIONS} --import=plasmid-store/capture`,
    }),
  };
}

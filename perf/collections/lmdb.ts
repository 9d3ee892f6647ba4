import { installed } from "../run/installed.ts";
import type { Row } from "./data.ts";

/** Returns the function that opens the LMDB table whose files start with `path`. @throws NotInstalled */
export async function lmdbOpener({ path }: { path: string }) {
  const { open } = await installed("lmdb", () => import("lmdb"));
  const sharedStructuresKey = Symbol.for("structures");
  return () => open<Row, string>({ path: `${path}.lmdb`, sharedStructuresKey, noSync: true, mapSize: 2 ** 30 });
}

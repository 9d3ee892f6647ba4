import { join } from "node:path";
import { Store } from "../../src/index.ts";
import { directory, freshStore } from "../store/fresh.ts";
import { temporaryFolder } from "../support/program.ts";

/** The path of a snapshot, in a directory of its own. */
export function snapshotPath(): { file: string; folder: string } & Disposable {
  const folder = temporaryFolder("snapshot");
  return { file: join(folder.path, "shop.save"), folder: folder.path, [Symbol.dispose]: folder[Symbol.dispose] };
}

/** Destroys a store as a reboot would, and returns its next life. */
export function rebooted(store: Store): Store {
  store.close();
  Store.destroy(store.name, { directory });
  return freshStore({}, store.name);
}

/** Puts enough objects for a save or load to take several slices. */
export function fill(store: Store, count = 3000): Store {
  for (let i = 0; i < count; i++) store.put(i, { name: `n${i}`, pin: "name" })[Symbol.dispose]();
  return store;
}

export function namesIn(store: Store): string[] {
  return [...store.objects()].flatMap(({ name }) => name ?? []).sort();
}

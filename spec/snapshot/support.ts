import { spyOn } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { SharedMap } from "../../src/collections/index.ts";
import type { ObjectRef, OpenOptions, Store } from "../../src/index.ts";
import { inspectorOf } from "../../src/store/access.ts";
import { destroyStore, freshStore } from "../store/fresh.ts";
import { temporaryFolder } from "../support/program.ts";

/** The path of a snapshot, in a directory of its own. */
export function snapshotPath(): { file: string; folder: string } & Disposable {
  const folder = temporaryFolder("snapshot");
  return { file: join(folder.path, "shop.save"), folder: folder.path, [Symbol.dispose]: folder[Symbol.dispose] };
}

/** Destroys a store as a reboot would, and returns its next life. */
export function rebooted(store: Store, options: OpenOptions = {}): Store {
  destroyStore(store);
  return freshStore(options, store.name);
}

/** Puts enough objects for a save or load to take several slices. */
export function fill(store: Store, count = 3000): Store {
  for (let i = 0; i < count; i++) store.put(i, { name: `n${i}`, pin: "name" })[Symbol.dispose]();
  return store;
}

export function namesIn(store: Store): string[] {
  return [...store.objects()].flatMap(({ name }) => name ?? []).sort();
}

/** Collects the warnings of this process, instead of printing them. */
export function warnings(): string[] & Disposable {
  const texts: string[] = [];
  const spy = spyOn(process, "emitWarning").mockImplementation(text => void texts.push(String(text)));
  return Object.defineProperty(texts, Symbol.dispose, { value: () => spy.mockRestore() }) as never;
}

/** The contents of the files that saves have kept beside the snapshot. */
export function keptIn(folder: string): Buffer[] {
  return readdirSync(folder).flatMap(name => (name.endsWith(".kept") ? [readFileSync(join(folder, name))] : []));
}

/** Puts a pinned map that has parts, and returns the largest of them. */
export function putLayered(store: Store, name: string, extra?: unknown): ObjectRef {
  const entries = Array.from({ length: 5000 }, (_, id) => [id, id === 1 ? extra : `user ${id}`] as const);
  store.put(SharedMap.from(entries), { name, pin: "name" });
  store.update<SharedMap<number, unknown>>(name, users => users!.with([[0, "changed"]]));
  const inspector = inspectorOf(store);
  const parts = inspector.partsOf(inspector.objectInfo(store.find(name)!)!);
  return store.parse(parts.sort((a, b) => b.bytes - a.bytes)[0]!.ref);
}

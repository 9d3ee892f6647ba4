import { afterAll, afterEach } from "bun:test";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { testRoot } from "../../scripts/support/leftovers.ts";
import { type OpenOptions, Store } from "../../src/index.ts";
import { Segment } from "../../src/native/segment.ts";
import { releaseDestroyedStores } from "../support/shared-memory.ts";
import { endProcesses } from "./process.ts";

/** This test process's own folder of stores. */
export const directory = join(testRoot(), `plasmid-spec-${process.pid}`);

/** Shrinks a count under PLASMID_TEST_QUICK, which is set for slow environments: the checked library and emulation. */
export function repetitions(times: number): number {
  return process.env.PLASMID_TEST_QUICK ? Math.min(times, Math.max(10, Math.round(times / 50))) : times;
}

let made = 0;
const opened: Store[] = [];

/** A name that no store has had. */
export function freshName(): string {
  return `spec/${process.pid}-${made++}`;
}

/** A store of its own for a test: closed and destroyed after it. */
export function freshStore(options: OpenOptions = {}, name = freshName()): Store {
  const store = Store.open(name, { capacity: "16MiB", directory, ...options });
  opened.push(store);
  return store;
}

/** Ends a store before its test does, for tests that use thousands in turn. */
export function destroyStore(store: Store): void {
  store.close();
  Store.destroy(store.name, { directory });
  if (opened.includes(store)) opened.splice(opened.indexOf(store), 1);
}

/** The same store once more, as another part of the program would open it. */
export function sameStore(store: Store, options: OpenOptions = {}): Store {
  return freshStore({ capacity: undefined, mustExist: true, ...options }, store.name);
}

/** The core's own face on a store, for what the package does not show; closed after `work`. */
export function withSegment<T>(name: string, work: (segment: Segment) => T): T {
  const settings = { capacity: 0, maxObjects: 0, maxClients: 0, lockTimeoutMs: 0, flags: 0 };
  const segment = Segment.open(directory, name, settings);
  try {
    return work(segment);
  } finally {
    segment.close();
  }
}

/** The number of objects whose bytes views keep in place. Unlike `stats().leases`, it includes detached views. */
export function leasedCount(store: Store): number {
  return store.holders().find(({ pid }) => pid === process.pid)?.leasedCount ?? 0;
}

/** Node.js neither detaches an array that the application has seen, nor shares its buffer between gets. */
export const ON_BUN = process.versions.bun !== undefined;

/** The length of a view after its lease, draft or version has ended. */
export const lengthAfterEnd = (length: number): number => (ON_BUN ? 0 : length);

/** Releases the unreachable views that Bun has released without a collection. */
export function collectOnNode(): void {
  if (!ON_BUN) Bun.gc(true);
}

/** Collects until `done`, or a while has passed. */
export async function collected(done: () => boolean, tries = 50): Promise<boolean> {
  for (let i = 0; i < tries; i++) {
    if (done()) return true;
    Bun.gc(true);
    await Bun.sleep(i < 5 ? 0 : 10);
  }
  return done();
}

/** To be called once in every spec file: what its tests opened and started ends with them. */
export function cleanUpAfterEach(): void {
  afterEach(async () => {
    await endProcesses();
    const stores = opened.splice(0);
    for (const store of stores) store.close();
    for (const name of new Set(stores.map(store => store.name))) {
      // Unless the test destroyed it itself, or its last close did.
      if (Store.list({ directory }).includes(name)) Store.destroy(name, { directory });
    }
    if (stores.length > 0) releaseDestroyedStores();
  });
  afterAll(() => rmSync(directory, { recursive: true, force: true }));
}

import { closeSync, openSync, readSync } from "node:fs";
import { join } from "node:path";
import type { Store } from "../../src/index.ts";
import { pauseWhen } from "../support/pause.ts";
import { directory } from "./fresh.ts";
import { startProcess } from "./process.ts";

/** The offset of `lock` in the superblock of layout 7. */
export const LOCK_AT = 320;

/** The client id of the owner of a store's lock, or 0. */
export function lockOwner({ name }: Store): number {
  const file = openSync(join(directory, `${encodeURIComponent(name)}.plasmid`), "r");
  const word = Buffer.alloc(4);
  readSync(file, word, 0, 4, LOCK_AT);
  closeSync(file);
  return word.readUInt32LE() & 0x7fffffff;
}

/**
 * Starts a process, and stops it while it holds the store's lock. The returned function resumes it, and resolves when it
 * has released the lock for the last time. With a name, the process then puts "went on" under it.
 */
export async function stopInLock(store: Store): Promise<(name?: string) => Promise<void>> {
  const child = startProcess(
    async ({ plasmid, say, hear }, name, directory) => {
      const store = plasmid.Store.open(name, { directory, mustExist: true });
      const { core, at } = store.internals.segment;
      let line: string | undefined;
      void hear().then(heard => (line = heard));
      say(store.internals.structures.clientId());
      for (; line === undefined; await Bun.sleep(1)) core.plasmid_test_hold_lock(at, 20);
      if (line !== "") store.put("went on", { name: line });
      say("done");
      await hear();
    },
    store.name,
    directory,
  );
  const id = await child.json<number>();
  pauseWhen(child.pid, () => lockOwner(store) === id);
  return async (name = "") => {
    child.signal("SIGCONT");
    await child.ask(name);
  };
}

import { expect, test } from "bun:test";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { Store } from "../../../src/index.ts";
import { sweepStores } from "../../../src/store/admin/sweep.ts";
import { scaled } from "../../support/long.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "../fresh.ts";
import { startProcess } from "../process.ts";
import { removeFoldersAfterEach, spillFolder } from "../spill-folder.ts";

cleanUpAfterEach();
removeFoldersAfterEach();

/** Starts a process that has made a store, and spilled a part of it. */
async function program(name: string, lifetime: "explicit" | "last-close", spill: string) {
  const child = startProcess(
    async ({ plasmid, say, hear }, name, directory, lifetime, spill) => {
      const options = { directory, lifetime: lifetime as "explicit", capacity: "4MiB", spill };
      const store = plasmid.Store.open(name, options);
      const refs = Array.from({ length: 12 }, (_, i) => store.put(new Uint8Array(1_000_000).fill(i)));
      say(store.stats().spilled);
      await hear();
      say(refs.map(ref => (store.getSync(ref) as Uint8Array)[0]!));
      await hear();
    },
    name,
    directory,
    lifetime,
    spill,
  );
  expect(await child.json<number>()).toBeGreaterThan(0);
  return child;
}

test("a sweep removes the last-close store of a killed program with its spill files, and no other store", async () => {
  const spill = spillFolder();
  const [killed, running, kept] = [freshName(), freshName(), freshName()];
  const programs = [
    await program(killed, "last-close", spill),
    await program(running, "last-close", spill),
    await program(kept, "explicit", spill),
  ];
  expect(readdirSync(spill).length).toBe(3);
  await programs[0]!.kill();
  await programs[2]!.kill();
  expect(Store.list({ directory })).toEqual([killed, running, kept].sort());

  expect(sweepStores({ directory, spill: [spill] })).toEqual({ stores: [killed], spillDirectories: 0 });
  expect(sweepStores({ directory, spill: [spill] })).toEqual({ stores: [], spillDirectories: 0 });
  expect(Store.list({ directory })).toEqual([running, kept].sort());
  expect(readdirSync(spill).length).toBe(2);
  programs[1]!.send("");
  expect(await programs[1]!.json<number[]>()).toEqual(Array.from({ length: 12 }, (_, i) => i));
  freshStore({ capacity: undefined, mustExist: true }, kept);
});

test("an open of another store also removes the last-close store of a killed program", async () => {
  const spill = spillFolder();
  const name = freshName();
  const child = await program(name, "last-close", spill);
  await child.kill();
  // A process sweeps a folder only once a minute, so another process opens the store.
  const other = startProcess(({ plasmid, say }, directory) => {
    using _ = plasmid.Store.open("other", { directory, capacity: "1MiB", lifetime: "last-close" });
    say(plasmid.Store.list({ directory }));
  }, directory);
  expect(await other.json<string[]>()).toEqual(["other"]);
  expect(readdirSync(spill)).toEqual([]);
});

test("an orphaned spill directory is removed only when no process uses it", async () => {
  const spill = spillFolder();
  const name = freshName();
  const child = await program(name, "last-close", spill);
  // The file is also missing after a reboot, or in another container.
  const file = join(directory, `${encodeURIComponent(name)}.plasmid`);
  require("node:fs").rmSync(file);
  expect(sweepStores({ directory, spill: [spill] }).spillDirectories).toBe(0);
  expect(readdirSync(spill).length).toBe(1);
  await child.kill();
  expect(sweepStores({ directory, spill: [spill] }).spillDirectories).toBe(1);
  expect(readdirSync(spill)).toEqual([]);
  expect(existsSync(file)).toBe(false);
});

test("no process loses an open store while many open, close and sweep stores concurrently", async () => {
  const children = Array.from({ length: 4 }, () =>
    startProcess(
      ({ plasmid, say }, directory, opens) => {
        for (let i = 0; i < opens; i++) {
          const store = plasmid.Store.open(`shared-${i % 3}`, { directory, capacity: "1MiB", lifetime: "last-close" });
          const ref = store.put(i);
          if (store.peek(ref) !== i) throw new Error("lost");
          store.close();
        }
        say("done");
      },
      directory,
      scaled(20, 60),
    ),
  );
  const ends = Promise.all(children.map(child => child.line()));
  let done = false;
  ends.finally(() => {
    done = true;
  });
  while (!done) {
    if (existsSync(directory)) sweepStores({ directory });
    await Bun.sleep(1);
  }
  expect(await ends).toEqual(["done", "done", "done", "done"]);
  expect(Store.list({ directory })).toEqual([]);
});

test("`plasmid sweep` removes the stores of killed programs, and reports them as text or JSON", async () => {
  const name = freshName();
  const child = await program(name, "last-close", spillFolder());
  await child.kill();
  const run = (...args: string[]) =>
    Bun.spawnSync([process.execPath, join(root, "src/cli/main.ts"), "sweep", "--directory", directory, ...args]);
  expect(JSON.parse(run("--json").stdout.toString())).toEqual({ stores: [name], spillDirectories: 0 });
  expect(run().stdout.toString()).toBe("0 stores and 0 spill directories removed\n");
  expect(run("--spill", "relative").exitCode).toBe(2);
  expect(run("--help").stdout.toString()).toContain("--spill <DIR>");
});

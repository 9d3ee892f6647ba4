import { expect, test } from "bun:test";
import { join } from "node:path";
import { copyPackage } from "./support/package.ts";
import { runText, temporaryFolder, unbundled, well } from "./support/program.ts";

/** The start of a program that can load the package twice: `first` has the store's classes, and `second` the caller's. */
const LOADS = `
  const load = async () => ({ ...await import("plasmid-store"), ...await import("plasmid-store/sync"), ...await import("plasmid-store/channel") });
  const first = await load();
  const store = first.Store.open("loads", { capacity: "4MiB", lifetime: "last-close" });
  const ref = store.put({ id: 7 });`;

test("a store, its refs and its errors still work after the package is loaded again", async () => {
  const { stdout, ...ended } = await runText(
    `${LOADS}
    for (const path of Object.keys(require.cache)) if (path.includes("/src/")) delete require.cache[path];
    const { Channel, Counter, Lock, PlasmidError, StoreError, ObjectNotFoundError, NameTakenError, Store } = await load();
    if (Store === first.Store) throw new Error("nothing was loaded again");
    const again = Store.open("loads");
    console.log(again.peek(ref).id, (await again.get(again.put([ref])))[0].equals(ref), again.contains(ref));
    { using lock = await Lock.acquire(store, "a"); console.log(lock.held, Lock.tryAcquire(again, "a")); }
    console.log(new Counter(store, "n").add(2n), new Counter(again, "n").value);
    using jobs = Channel.open(store, "jobs");
    setTimeout(() => jobs.send("late"), 10);
    for await (const job of jobs) { console.log(job); break; }
    try { store.lease("nobody"); } catch (error) {
      console.log([PlasmidError, StoreError, ObjectNotFoundError, NameTakenError, TypeError].map(type => error instanceof type).join());
    }`,
    undefined,
    unbundled,
  );
  expect(ended).toEqual(well);
  expect(stdout.split("\n")).toEqual([
    "7 true true",
    "true undefined",
    "2n 2n",
    "late",
    "true,true,true,false,false",
    "",
  ]);
});

test("the errors for stores and refs of another copy of the package suggest a working fix", async () => {
  using folder = temporaryFolder("copy");
  copyPackage(folder.path);
  const copy = join(folder.path, "src");
  const { stdout, ...ended } = await runText(
    `${LOADS}
    const second = { ...await import("${copy}/index.ts"), ...await import("${copy}/sync/index.ts") };
    const again = second.Store.open("loads");
    const tell = error => console.log(error instanceof second.InvalidArgumentError, error.message);
    try { again.peek(ref); } catch (error) { tell(error); }
    try { again.put([ref]); } catch (error) { tell(error); }
    try { new second.Counter(store, "n"); } catch (error) { tell(error); }
    await using pool = await (await import("plasmid-store/tasks")).Pool.open("pool", { workers: 0, capacity: "4MiB", lifetime: "last-close" });
    try { (await import("${copy}/tasks/index.ts")).Pool.current; } catch (error) { tell(error); }
    console.log(again.peek(String(ref)).id, again.peek(again.put([again.parse(String(ref))]))[0].equals(ref));`,
  );
  expect(ended).toEqual(well);
  const [target, inside, given, noPool, solved] = stdout.split("\n");
  expect(target).toMatch(
    /^true plasmid:\S+ is a ref from another copy of plasmid-store .* Pass it as a string: String\(ref\)\. pnpm .* peer dependencies, .*\.$/,
  );
  expect(inside).toContain("a ref of another copy of plasmid-store");
  expect(given).toContain("another copy of plasmid-store. Open it again with Store.open() of this copy");
  expect(noPool).toMatch(/^true No pool is open in .*, but another copy has one\. .* peer dependencies/);
  expect(solved).toBe("7 true");
});

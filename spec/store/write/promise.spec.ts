import { expect, spyOn, test } from "bun:test";
import { FreedError, ObjectLostError } from "../../../src/base/errors.ts";
import { patiently, StuckLock } from "../../paused/injector.ts";
import { holdTimers } from "../../support/held-timers.ts";
import { cleanUpAfterEach, directory, freshStore } from "../fresh.ts";

cleanUpAfterEach();

const PROMISE = `
  const { Store } = await import(process.argv[1]);
  const store = Store.open(process.argv[2], { directory: process.argv[3] });
  const ref = store.internals.pending.promise();
  console.log(String(ref));
  await store.get("end");
`;

test("a promised object arrives at all of its waiters", async () => {
  const store = freshStore();
  const ref = store.internals.pending.promise();
  const waiting = [store.get(ref), store.get([ref])];
  expect(store.peek(ref)).toBeUndefined();
  expect(store.internals.pending.fulfil(ref, { rows: new Float64Array(10_000).fill(3) })).toBe(true);
  const [one, [other]] = (await Promise.all(waiting)) as [{ rows: Float64Array }, { rows: Float64Array }[]];
  expect(one.rows[9999]).toBe(3);
  expect(other!.rows[9999]).toBe(3);
  expect(store.internals.pending.fulfil(ref, 2)).toBe(false);
});

test.each([{}, { quota: "1MiB" }])(
  "a promised object needs no free entry, even if a put waits for one %j",
  async more => {
    const store = freshStore({ maxObjects: 1024, fullTimeout: 0, ...more });
    const ref = store.internals.pending.promise();
    store.putMany(new Array(store.stats().maxObjects - 1).fill(0), { pin: true });
    const waiting = store.putAsync("next");
    expect(store.internals.pending.fulfil(ref, "result")).toBe(true);
    expect(store.peek(ref)).toBe("result");
    store.free(ref);
    ref[Symbol.dispose]();
    expect(store.peek(await waiting)).toBe("next");
    store.check();
  },
);

test("a value may contain a promised object", async () => {
  const store = freshStore();
  const ref = store.internals.pending.promise();
  const outer = store.put({ ref });
  store.internals.pending.fulfil(ref, 7);
  expect(await store.get((await store.get(outer)).ref)).toBe(7);
});

test("a value with a freed ref is refused for a promise, which can still be fulfilled", async () => {
  const store = freshStore();
  const gone = store.put(1);
  store.free(gone);
  for (const value of [[gone], [gone, new Uint8Array(100_000)]]) {
    const ref = store.internals.pending.promise();
    expect(() => store.internals.pending.fulfil(ref, value)).toThrow(FreedError);
    expect(store.internals.pending.fulfil(ref, 7)).toBe(true);
    expect(store.peek(ref)).toBe(7);
    store.free(ref);
    expect(store.internals.pending.fulfil(ref, value)).toBe(false);
  }
});

test.each(["SIGKILL", "a clean exit"])(
  "a promised object is lost if the process that promised it ends by %s",
  async how => {
    const store = freshStore();
    const program = ["-e", PROMISE, new URL("../../../src/index.ts", import.meta.url).pathname, store.name, directory];
    const child = Bun.spawn([process.execPath, ...program], { stdio: ["ignore", "pipe", "inherit"] });
    const { value } = await child.stdout.getReader().read();
    const ref = store.parse(new TextDecoder().decode(value).trim());
    using _timers = holdTimers(1000);
    const waiting = store.get(ref);
    if (how === "SIGKILL") child.kill("SIGKILL");
    else store.put(1, { name: "end" });
    await expect(waiting).rejects.toThrow(ObjectLostError);
    await waiting.catch(() => undefined);
    await child.exited;
  },
);

test("a promise can be fulfilled again after the lock got stuck between the creation and the seal", async () => {
  const store = freshStore({ lockTimeout: 200 });
  const lock = new StuckLock(store);
  const { pending, segment } = store.internals;
  const promised = pending.promise();
  const value = [store.put("inner")];
  {
    const seal = segment.core.plasmid_seal;
    const pauseAndSeal = (...args: Parameters<typeof seal>) => {
      lock.pause();
      return seal(...args);
    };
    using _seal = spyOn(segment.core, "plasmid_seal").mockImplementation(pauseAndSeal as typeof seal);
    expect(() => pending.fulfil(promised, value)).toThrow(expect.objectContaining({ name: "LockTimeoutError" }));
  }
  lock.resume();
  expect(await patiently(() => pending.fulfil(promised, value))).toBe(true);
  expect(store.peek(promised)).toHaveLength(1);
  await patiently(() => store.check());
});

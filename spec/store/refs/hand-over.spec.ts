import { expect, test } from "bun:test";
import { NotPinnedError, ObjectRef, type Store } from "../../../src/index.ts";
import { scaled } from "../../support/long.ts";
import { cleanUpAfterEach, directory, freshStore } from "../fresh.ts";
import { type Child, startProcess } from "../process.ts";

cleanUpAfterEach();

const TTL_MS = 3_600_000;

/** Puts an object, and exports it with the duration that it receives. */
function startSender(store: Store): Child {
  return startProcess(
    async ({ plasmid, say, hear }, name, directory) => {
      const there = plasmid.Store.open(name, { directory });
      const ref = there.put("handed over");
      say(String(ref));
      say(ref.export({ ttl: Number(await hear()) }));
      await hear();
    },
    store.name,
    directory,
  );
}

/** Gets the text, adopts it on a message, and keeps the ref. */
function startReceiver(store: Store, text: string): Child {
  return startProcess(
    async ({ plasmid, say, hear }, name, directory, text) => {
      const there = plasmid.Store.open(name, { directory });
      say("has the text");
      await hear();
      const ref = there.parse(text, { adopt: true });
      say(there.peek(ref) as string);
      await hear();
      say(String(ref));
    },
    store.name,
    directory,
    text,
  );
}

/** Puts more than the capacity. Returns whether the object of the text still exists. */
function outlives(store: Store, text: string): boolean {
  for (let i = 0; i < 3000; i++) store.put("y".repeat(1000), { pin: false });
  return store.contains(ObjectRef.parse(text));
}

/** Returns whether the object is removed at last. A dead client is reaped only while there is a waiter. */
async function ends(store: Store, text: string): Promise<boolean> {
  for (let i = 0; i < 100; i++) {
    await store.get("nothing", { timeout: 150 }).catch(() => {});
    if (!outlives(store, text)) return true;
  }
  return false;
}

test("an object is removed if its sender dies before the export", async () => {
  const store = freshStore({ capacity: "1MiB" });
  const sender = startSender(store);
  const text = await sender.line();
  expect(outlives(store, text)).toBe(true);
  await sender.kill();
  expect(await ends(store, text)).toBe(true);
  store.check();
});

test("an exported object survives its sender, and is released with the receiver that adopted it", async () => {
  const store = freshStore({ capacity: "1MiB" });
  const sender = startSender(store);
  await sender.line();
  sender.send(`${TTL_MS}`);
  const text = await sender.line();
  await sender.kill();
  const receiver = startReceiver(store, text);
  await receiver.line();
  expect(outlives(store, text)).toBe(true);
  receiver.send("adopt");
  expect(await receiver.line()).toBe("handed over");
  expect(outlives(store, text)).toBe(true);
  expect(() => store.parse(text, { adopt: true })).toThrow(NotPinnedError);
  await receiver.kill();
  expect(await ends(store, text)).toBe(true);
  store.check();
});

test("if a receiver dies before the adoption, another receiver can adopt the object", async () => {
  const store = freshStore({ capacity: "1MiB" });
  const sender = startSender(store);
  await sender.line();
  sender.send(`${TTL_MS}`);
  const text = await sender.line();
  const first = startReceiver(store, text);
  await first.line();
  await first.kill();
  await sender.kill();
  expect(outlives(store, text)).toBe(true);
  const second = startReceiver(store, text);
  await second.line();
  second.send("adopt");
  expect(await second.line()).toBe("handed over");
  store.check();
});

test("if the sender and the receiver die before the adoption, the pin is released when it expires", async () => {
  const store = freshStore({ capacity: "1MiB" });
  const sender = startSender(store);
  await sender.line();
  const begin = performance.now();
  const ttlMs = scaled(1000, 2000);
  sender.send(`${ttlMs}`);
  const text = await sender.line();
  const receiver = startReceiver(store, text);
  await receiver.line();
  await receiver.kill();
  await sender.kill();
  expect(await ends(store, text)).toBe(true);
  expect(performance.now() - begin).toBeGreaterThan(ttlMs - 100);
  expect(() => store.parse(text, { adopt: true })).toThrow();
  store.check();
});

test("if several receivers adopt an object concurrently, exactly one succeeds", async () => {
  const store = freshStore();
  const text = store.put("handed over").export({ ttl: TTL_MS });
  const receivers = [1, 2, 3].map(() =>
    startProcess(
      async ({ plasmid, say, hear }, name, directory, text) => {
        const there = plasmid.Store.open(name, { directory });
        say("ready");
        await hear();
        let got = 0;
        try {
          there.parse(text, { adopt: true });
          got = 1;
        } catch {}
        say(got);
        await hear();
      },
      store.name,
      directory,
      text,
    ),
  );
  for (const receiver of receivers) await receiver.line();
  for (const receiver of receivers) receiver.send("go");
  const got = await Promise.all(receivers.map(receiver => receiver.json<number>()));
  expect(got.reduce((a, b) => a + b)).toBe(1);
  store.check();
});

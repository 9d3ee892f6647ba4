import { afterEach, expect, jest, test } from "bun:test";
import { Store } from "../../../src/index.ts";
import { Lock } from "../../../src/sync/index.ts";
import { runText, well } from "../../support/program.ts";

/** Installs fake timers: the clock does not move, and no timer fires. */
const STOP = `const stop = () => {
    const started = performance.now();
    performance.now = () => started;
    globalThis.setTimeout = () => ({ unref() {} });
    globalThis.clearTimeout = () => {};
  };`;

/** Each call exceeds its time limit. The program prints the code of each error. */
const WAITS = `const store = Store.open(\`fake-\${process.pid}\`, { capacity: "4MiB", lifetime: "last-close" });
  const codeOf = error => error.code;
  const blocked = work => { try { work() } catch (error) { return error.code } };
  console.log(await store.get("never", { timeout: 20 }).catch(codeOf));
  console.log(blocked(() => store.getSync("never", { timeout: 20 })));
  console.log((await store.wait(["never"], { timeout: 20 })).pending.length);
  const kept = Array.from({ length: 3 }, () => store.put(new Uint8Array(1 << 20), { pin: true }));
  console.log(blocked(() => store.put(new Uint8Array(2 << 20))));
  console.log(await store.putAsync(new Uint8Array(2 << 20), { timeout: 20 }).catch(codeOf));
  store.close();`;

const FULL = "ERR_PLASMID_STORE_FULL";
const LATE = "ERR_PLASMID_TIMED_OUT";
const RIGHT = { ...well, stdout: `${[LATE, LATE, 1, FULL, FULL].join("\n")}\n` };

test("waits time out although fake timers replaced the global timers after the import", async () => {
  expect(await runText(`import { Store } from "plasmid-store"; ${STOP} stop(); ${WAITS}`)).toEqual(RIGHT);
}, 70_000);

test("waits time out although fake timers replaced the global timers before the import", async () => {
  const load = 'const { Store } = await import("plasmid-store");';
  expect(await runText(`${STOP} stop(); ${load} ${WAITS}`)).toEqual(RIGHT);
}, 70_000);

afterEach(() => void jest.useRealTimers());

test("waits time out under the fake timers of bun:test, which stop all clocks and timers of the runtime", async () => {
  const codeOf = (error: { code: string }) => error.code;
  jest.useFakeTimers();
  const stopped = performance.now();
  using store = Store.open(`fake-${process.pid}`, { capacity: "4MiB", lifetime: "last-close" });
  expect(await store.get("never", { timeout: 20 }).catch(codeOf)).toBe(LATE);
  expect(() => store.getSync("never", { timeout: 20 })).toThrow(expect.objectContaining({ code: LATE }));
  expect((await store.wait(["never"], { timeout: 20 })).pending).toEqual(["never"]);
  const kept = store.put(new Uint8Array(3 << 20), { pin: true });
  expect(await store.putAsync(new Uint8Array(3 << 20), { timeout: 20 }).catch(codeOf)).toBe(FULL);
  store.free(kept);
  await using _held = await Lock.acquire(store, "lock");
  expect(performance.now()).toBe(stopped);
}, 10_000);

test("the timeout of a wait that has already settled has no effect", async () => {
  jest.useFakeTimers();
  using store = Store.open(`fake-${process.pid}`, { capacity: "4MiB", lifetime: "last-close" });
  const early = store.get("early", { timeout: 30 });
  store.put("value", { name: "early", pin: true });
  // Settle it in this tick: after a pause, the timer could fire before the wake-up arrives.
  store.internals.waits.poll();
  expect(await early).toBe("value");
  expect(await store.get("never", { timeout: 60 }).catch(error => error.code)).toBe(LATE);
});

/** The program closes the socket that wakes it, as with a double close, and then another process puts the value. */
const LOSES_SOCKET = `const sockets = () => readdirSync("/proc/self/fd").map(Number).filter(fd => {
    try { return fstatSync(fd).isSocket() } catch { return false }
  });
  const before = sockets();
  const store = Store.open(\`lost-\${process.pid}\`, { capacity: "4MiB", lifetime: "last-close" });
  await store.wait(["late"], { timeout: 1 });
  const late = store.get("late");
  for (const fd of sockets()) if (!before.includes(fd)) closeSync(fd);
  const writer = \`import { Store } from "plasmid-store";
    Store.open("\${store.name}", { mustExist: true }).put("value", { name: "late", pin: true });\`;
  await Bun.spawn([process.execPath, "-e", writer]).exited;
  console.log(await late);
  store.close();`;

test("a get notices the loss of its socket although fake timers replaced the global timers", async () => {
  const load = 'import { closeSync, fstatSync, readdirSync } from "node:fs"; import { Store } from "plasmid-store";';
  expect(await runText(`${load} ${STOP} stop(); ${LOSES_SOCKET}`)).toEqual({ ...well, stdout: "value\n" });
}, 20_000);

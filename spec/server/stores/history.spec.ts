import { expect, spyOn, test } from "bun:test";
import { root } from "../../../scripts/paths.ts";
import { Store } from "../../../src/index.ts";
import { useClock } from "../../../src/runtime/time/clock.ts";
import { type Sample, StoreHistory } from "../../../src/server/stores/store-history.ts";
import { SimulatedClock } from "../../support/simulated-clock.ts";
import { until } from "../../support/until.ts";
import { TestServer } from "../client.ts";
import { TestFolder } from "../serve.ts";

test("a store's history holds the last hour, and survives the store's destruction", async () => {
  using folder = new TestFolder();
  using store = Store.open("main", { directory: folder.path, capacity: "4MiB" });
  const clock = new SimulatedClock();
  using _ = useClock(clock);
  using _date = spyOn(Date, "now").mockImplementation(() => 1e12 + clock.now());
  const history = new StoreHistory(store);
  await clock.advance(600_000);
  store.put(new Uint8Array(100_000), { pin: true });
  await clock.advance(3_300_000);
  const samples = history.after(0);
  expect(samples.map(({ time }) => time - 1e12)).toEqual(Array.from({ length: 720 }, (_, i) => 305_000 + i * 5000));
  expect(samples[0]).toMatchObject({ sealedTotal: 0, held: { pin: 0 } });
  expect(samples.at(-1)).toMatchObject({ sealedTotal: 1, used: store.stats().used, held: { pin: store.stats().used } });
  expect(history.after(samples[717]!.time)).toEqual(samples.slice(718));

  Store.destroy("main", { directory: folder.path });
  await clock.advance(10_000);
  expect(history.after(0)).toEqual(samples);
  history.stop();
});

test("the route returns samples from before the first request, and the current metrics", async () => {
  await using server = await TestServer.start();
  const get = async (query = "") =>
    (await (await server.fetch(`/v1/stores/main/history${query}`)).json()) as { samples: Sample[]; current: Sample };
  await until(async () => (await get()).samples.length > 0);
  using store = Store.open("main", { directory: server.directory });
  store.put(1, { pin: true });
  const { samples, current } = await get();
  expect(samples[0]).toMatchObject({ capacity: 2 ** 25, sealedTotal: 0 });
  expect(current).toMatchObject({ sealedTotal: 1, held: { pin: store.stats().used } });
  expect((await get(`?since=${samples[0]!.time}`)).samples).not.toContainEqual(samples[0]!);
  for (const since of ["-1", "yesterday"])
    expect((await server.fetch(`/v1/stores/main/history?since=${since}`)).status).toBe(400);
  expect((await server.fetch("/v1/stores/other/history")).status).toBe(404);
});

test("an object that several processes hold counts once", async () => {
  using folder = new TestFolder();
  using store = Store.open("main", { directory: folder.path, capacity: "4MiB" });
  const ref = store.put(new Uint8Array(1_000_000), { name: "weights", pin: false });
  using _ = store.lease(ref);
  const program = `const { Store } = await import(${JSON.stringify(`${root}/src/index.ts`)});
    const store = Store.open("main", { directory: ${JSON.stringify(folder.path)} });
    globalThis.held = [store, store.find("weights"), store.lease("weights")];
    console.log("ready");
    await Bun.stdin.text();`;
  await using child = Bun.spawn([process.execPath, "-e", program], { stdin: "pipe" });
  await child.stdout.getReader().read();
  const history = new StoreHistory(store);
  const { held, used } = await history.current();
  history.stop();
  expect(held).toEqual({ lease: used, handle: used, draft: 0, pin: 0, containment: 0, cache: 0 });
  expect(store.holders(ref).filter(({ kind }) => kind === "lease")).toHaveLength(2);
});

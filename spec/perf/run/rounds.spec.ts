import { expect, test } from "bun:test";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";

// These tests use no store, but the modules that they import need the folders of stores to be set.
for (const name of ["PLASMID_PERF_FOLDER", "PLASMID_PERF_DISK_FOLDER"]) process.env[name] ??= "/nowhere";
const { inRounds } = await import("../../../perf/run/rounds.ts");

test("each round measures each function once, in a random order that is the same in every run", async () => {
  const orders: string[] = [];
  for (let run = 0; run < 2; run++) {
    const done: string[] = [];
    const noting = (name: string) => (count: number) => {
      done.push(name);
      for (const until = performance.now() + 0.01 * count; performance.now() < until;);
    };
    const rounds = 40;
    const times = await inRounds({ a: noting("a"), b: noting("b") }, rounds);
    expect([times.a.length, times.b.length]).toEqual([rounds, rounds]);
    const order = done.slice(-2 * rounds).join("");
    const pairs = order.match(/../g)!;
    for (const pair of pairs) expect(["ab", "ba"]).toContain(pair);
    for (const either of ["ab", "ba"]) expect(pairs.filter(pair => pair === either).length).toBeGreaterThan(rounds / 5);
    orders.push(order);
  }
  expect(orders[0]).toBe(orders[1]!);
});

test("a function is measured only after compilation no longer makes it faster", async () => {
  const steps = [6, 5, 4, 3, 2, 1];
  let spentMs = 0;
  let step = 0;
  const steppedAt: number[] = [];
  const compiled = (count: number) => {
    steppedAt.push(step);
    const start = performance.now();
    for (const until = start + 0.01 * steps[step]! * count; performance.now() < until;);
    // Like the warm-up, this counts the time in which another program had the core.
    spentMs += performance.now() - start;
    step = Math.min(steps.length - 1, Math.floor(spentMs / 40));
  };
  await inRounds({ compiled }, 5);
  expect(steppedAt.slice(-5)).toEqual([5, 5, 5, 5, 5]);
}, 30_000);

test("a quick run that asks for 2 rounds measures 8, so that it has a spread", async () => {
  const text = `
    import { inRounds } from ${JSON.stringify(join(root, "perf/run/rounds.ts"))};
    const { one } = await inRounds({ one: count => { for (let i = 0; i < count; i++) Bun.nanoseconds(); } }, 2);
    console.log(one.length);`;
  const child = Bun.spawn([process.execPath, "-e", text], {
    cwd: root,
    env: { ...process.env, PLASMID_PERF_FOLDER: "/", PLASMID_PERF_DISK_FOLDER: "/", PLASMID_PERF_QUICK: "1" },
    stdio: ["ignore", "pipe", "inherit"],
  });
  expect((await child.stdout.text()).trim()).toBe("8");
  expect(await child.exited).toBe(0);
}, 30_000);

test("a quick run ends its warm-up and its rounds when the time budget is used, but measures at least 3", async () => {
  const text = `
    import { rounds } from ${JSON.stringify(join(root, "perf/run/bench.ts"))};
    let now = 0;
    performance.now = () => now;
    const taking = ms => Array.from(rounds(6, 3), round => ((now += ms), round));
    console.log(JSON.stringify([taking(1), taking(60_000)]));`;
  const child = Bun.spawn([process.execPath, "-e", text], { env: { ...process.env, PLASMID_PERF_QUICK: "1" } });
  expect(await child.stdout.json()).toEqual([
    [-3, -2, -1, 0, 1, 2, 3, 4, 5],
    [-3, 0, 1, 2],
  ]);
}, 30_000);

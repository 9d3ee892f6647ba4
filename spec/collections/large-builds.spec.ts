import { expect, test } from "bun:test";
import { SharedSet } from "../../src/collections/index.ts";
import { compareKeys } from "../../src/collections/keys.ts";
import { runText, well } from "../support/program.ts";

test("fromAsync lets the event loop run while it indexes and sorts", async () => {
  let hasRun = false;
  function* keys() {
    for (let i = 100_000; i > 0; i--) yield i;
    setImmediate(() => (hasRun = true));
  }
  const set = await SharedSet.fromAsync(keys(), { sorted: true });
  expect([hasRun, set.size, ...set.values().take(2)]).toEqual([true, 100_000, 1, 2]);
});

test("an entry above 1 GiB is refused before it takes that much memory", async () => {
  const { stdout, ...ended } = await runText(`
    const { SharedList } = await import("plasmid-store/collections");
    const texts = Array(200).fill("漢".repeat(2 ** 21));
    try { SharedList.from([texts]); } catch (error) { console.log(error.message); }
    console.log(/VmHWM:\\s*(\\d+)/.exec(await Bun.file("/proc/self/status").text())[1]);`);
  expect(ended).toEqual(well);
  const [message, peakKiB] = stdout.split("\n");
  expect(message).toContain("at most 1 GiB");
  expect(Number(peakKiB)).toBeLessThan(2 ** 20);
});

test.each([4096, 4097, 3 * 4096, 5 * 4096 + 1])("%d keys are sorted, and tied ones keep their order", count => {
  const keyOf = (i: number) => [i >> 2, BigInt(i >> 2), `key ${i}`, [i % 5, i]][i % 4]!;
  for (const step of [1, 7919]) {
    const keys = Array.from({ length: count }, (_, i) => keyOf((i * step) % count));
    const sorted = keys.toSorted(compareKeys);
    for (const input of [keys, sorted]) expect([...SharedSet.from(input, { sorted: true })]).toEqual(sorted);
  }
});

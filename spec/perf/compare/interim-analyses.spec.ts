import { describe, expect, test } from "bun:test";
import { analysisPoints, runInterimAnalyses } from "../../../perf/compare/interim-analyses.ts";
import type { Pair } from "../../../perf/compare/pair.ts";
import { type Random, randomFrom } from "../../../perf/stats/random.ts";

const QUIET = { noiseOf: () => 0 };
const NAMES = Array.from({ length: 47 }, (_, i) => `probe ${i}`);

function pairOf(change: number, spread: number, random: Random): Pair {
  const ratio = Math.log1p(change) + spread * (random() + random() - 1);
  return { baseNs: 100, ns: 100 * Math.exp(ratio), ratio };
}

/** Makes pairs with `draw`, and records the number of probes and of pairs in each request. */
function runner(probes: readonly string[], draw: (probe: string, at: number) => Pair) {
  const evidence = new Map<string, Pair[]>(probes.map(probe => [probe, []]));
  const asked: [count: number, until: number][] = [];
  return {
    asked,
    async run(left: readonly string[], until: number) {
      asked.push([left.length, until]);
      for (const probe of left) {
        const pairs = evidence.get(probe)!;
        while (pairs.length < until) pairs.push(draw(probe, pairs.length));
      }
      return evidence;
    },
  };
}

describe("interim analyses", () => {
  test("find a large change of one probe among 47, and run more pairs only for inconclusive probes", async () => {
    const random = randomFrom(1);
    const { run, asked } = runner(NAMES, probe => pairOf(probe === "probe 7" ? 0.5 : 0, 0.01, random));
    const found = await runInterimAnalyses({ probes: NAMES, pairs: 10, maxPairs: 30, ...QUIET }, run);
    expect(found.filter(({ verdict }) => verdict !== "same").map(({ probe, verdict }) => [probe, verdict])).toEqual([
      ["probe 7", "regressed"],
    ]);
    expect(asked).toEqual([
      [47, 10],
      [1, 20],
      // The confirmation.
      [1, 30],
    ]);
  });

  test("run at most three times, first after `pairs` pairs and last after `maxPairs`", () => {
    expect(analysisPoints(10, 30, 47)).toEqual([10, 20, 30]);
    // Among 47 probes, fewer than 13 pairs cannot show a change of one probe.
    expect(analysisPoints(10, 14, 47)).toEqual([10, 13, 14]);
    expect(analysisPoints(10, 14, 1)).toEqual([10, 12, 14]);
    expect(analysisPoints(10, 13, 47)).toEqual([10, 13]);
    expect(analysisPoints(10, 10, 47)).toEqual([10]);
  });

  test("the verdict on a probe is final, whatever later analyses find for other probes", async () => {
    // Nine of ten pairs make probe 0 slower, which is enough while 20 others seem slower too. More pairs show that the 20 others are unchanged.
    const probes = NAMES.slice(0, 40);
    const random = randomFrom(3);
    const { run, asked } = runner(probes, (probe, at) => {
      const i = Number(probe.slice("probe ".length));
      if (i === 0) return pairOf(at === 9 ? -0.01 : 0.2, 0.001, random);
      if (i > 20) return pairOf(0, 0.001, random);
      return at < 10
        ? pairOf(at % 2 === 0 ? 0.01 : 0.045, 0.001, random)
        : pairOf(at % 2 === 0 ? 0.01 : -0.04, 0.001, random);
    });
    const found = await runInterimAnalyses({ probes, pairs: 10, maxPairs: 30, ...QUIET }, run);
    expect(asked.slice(1, 3)).toEqual([
      [1, 20],
      [20, 20],
    ]);
    expect(found[0]).toMatchObject({ probe: "probe 0", verdict: "regressed", pairs: 20 });
    expect(found.filter(({ verdict }) => verdict === "regressed")).toHaveLength(1);
  });

  test("a change that new pairs do not confirm is not reported", async () => {
    const random = randomFrom(5);
    for (const maxPairs of [10, 30]) {
      const { run, asked } = runner(["it"], (_, at) => pairOf(at < 10 ? 0.1 : 0, 0.02, random));
      const [found] = await runInterimAnalyses({ probes: ["it"], pairs: 10, maxPairs, ...QUIET }, run);
      expect(["same", "unsure"]).toContain(found!.verdict);
      expect(asked[1]).toEqual([1, 20]);
    }
  });

  test("a change whose confirmation is aborted is unsure", async () => {
    const controller = new AbortController();
    const random = randomFrom(6);
    const { run } = runner(["it"], () => pairOf(0.1, 0.02, random));
    const stopping = async (left: readonly string[], until: number) => {
      if (until === 10) return await run(left, until);
      controller.abort();
      return await run([], until);
    };
    const [found] = await runInterimAnalyses(
      { probes: ["it"], pairs: 10, maxPairs: 10, signal: controller.signal, ...QUIET },
      stopping,
    );
    expect(found).toMatchObject({ verdict: "unsure", pairs: 10 });
  });

  test("raise at most 2 false alarms in 200 comparisons of the same code", async () => {
    let alarms = 0;
    for (let seed = 0; seed < 200; seed++) {
      const random = randomFrom(seed);
      const probes = NAMES.slice(0, 3);
      const { run } = runner(probes, () => pairOf(0, 0.2, random));
      const found = await runInterimAnalyses({ probes, pairs: 8, maxPairs: 20, ...QUIET }, run);
      if (found.some(({ verdict }) => verdict === "regressed" || verdict === "improved")) alarms++;
    }
    expect(alarms).toBeLessThanOrEqual(2);
  }, 30_000);

  test("judge the completed pairs after an abort", async () => {
    const controller = new AbortController();
    const random = randomFrom(1);
    const { run } = runner(NAMES, () => pairOf(0, 0.5, random));
    const found = await runInterimAnalyses(
      { probes: NAMES, pairs: 6, maxPairs: 30, signal: controller.signal, ...QUIET },
      (left, n) => {
        if (n > 6) controller.abort();
        return run(left, n);
      },
    );
    expect(found.map(({ pairs }) => pairs)).toEqual(new Array(47).fill(18));
  });
});

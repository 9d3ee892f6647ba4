import { describe, expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DEFAULT_BUDGET } from "../../../perf/compare/comparison.ts";
import { machineName } from "../../../perf/compare/machine.ts";
import { addNoise, noiseOf, readNoise } from "../../../perf/compare/noise.ts";
import { noiseLevel } from "../../../perf/compare/noise-level.ts";
import type { Pair } from "../../../perf/compare/pair.ts";
import { coresOf } from "../../../perf/compare/pin.ts";
import { hasDefaultBudget, maxFalseAlarms } from "../../../perf/compare/self-test.ts";
import { judge, minPairs } from "../../../perf/compare/verdict.ts";
import { savedPath } from "../../../perf/run/saved.ts";
import { randomFrom } from "../../../perf/stats/random.ts";

/** Returns pairs whose second side is slower by `change`, with noise of up to `spread`. */
function pairsOf(change: number, spread: number, count: number, seed = 1): Pair[] {
  const random = randomFrom(seed);
  return Array.from({ length: count }, () => {
    const ratio = Math.log1p(change) + spread * (random() + random() - 1);
    return { baseNs: 100, ns: 100 * Math.exp(ratio), ratio };
  });
}

function verdictOf(pairs: Pair[], noise = 0, beside: Pair[][] = []) {
  const evidence = new Map([["it", pairs], ...beside.map((other, i) => [`other ${i}`, other] as const)]);
  return judge(evidence, { alpha: 0.05, noiseOf: () => noise })[0]!;
}

describe("verdicts", () => {
  test("10% slower is `regressed`, 10% faster is `improved`, and no change is `same`", () => {
    expect(verdictOf(pairsOf(0.1, 0.02, 10)).verdict).toBe("regressed");
    expect(verdictOf(pairsOf(-0.1, 0.02, 10)).verdict).toBe("improved");
    expect(verdictOf(pairsOf(0, 0.02, 10)).verdict).toBe("same");
  });

  test("a significant change within the equivalence margin is `same`", () => {
    const found = verdictOf(pairsOf(0.015, 0.005, 20));
    expect(found.q).toBeLessThan(0.001);
    expect(found.low).toBeGreaterThan(0);
    expect(found.verdict).toBe("same");
  });

  test("the margin is the probe's own noise if that is more than 3%", () => {
    expect(verdictOf(pairsOf(0.1, 0.02, 10), 0.15)).toMatchObject({ verdict: "same", margin: 0.15 });
    expect(verdictOf(pairsOf(0.1, 0.02, 10), 0.01)).toMatchObject({ verdict: "regressed", margin: 0.03 });
  });

  test("noisy pairs give the verdict `unsure`, with the smallest detectable change", () => {
    const found = verdictOf(pairsOf(0.02, 0.4, 10));
    expect(found.verdict).toBe("unsure");
    expect(found.detectable!).toBeGreaterThan(0.1);
  });

  for (const [pairs, probes, spread] of [
    [10, 1, 0.02],
    [10, 4, 0.1],
    [13, 47, 0.05],
    [20, 47, 0.1],
  ] as const) {
    test(`${pairs} pairs of one probe among ${probes} find a change of the detectable size nine times in ten`, () => {
      const random = randomFrom(pairs * probes);
      const normal = () => Array.from({ length: 12 }, random).reduce((a, b) => a + b) - 6;
      const analyse = (change: number) => {
        const ratios = Array.from({ length: pairs }, () => change + spread * normal());
        const seen = ratios.map(ratio => ({ baseNs: 100, ns: 100 * Math.exp(ratio), ratio }));
        // The adjustment for several probes leaves this alpha for the smallest p-value.
        return judge(new Map([["it", seen]]), { alpha: 0.05 / 3 / probes, noiseOf: () => 0 })[0]!;
      };
      let foreseen = 0;
      for (let i = 0; i < 150; i++) foreseen += Math.log1p(analyse(0).detectable!) / 150;
      let called = 0;
      for (let i = 0; i < 200; i++) if (analyse(foreseen).verdict === "regressed") called++;
      expect(called / 200).toBeWithin(0.8, 0.97);
    }, 60_000);
  }

  test("the detectable change grows with the number of probes, and is null if there are too few pairs", () => {
    const others = Array.from({ length: 46 }, (_, i) => pairsOf(0, 0.02, 13, i + 2));
    const pairs = pairsOf(0, 0.02, 13);
    const alone = judge(new Map([["it", pairs]]), { alpha: 0.05 / 47, noiseOf: () => 0 })[0]!;
    expect(verdictOf(pairs, 0, others).detectable).toBe(alone.detectable);
    expect(verdictOf(pairs).detectable!).toBeLessThan(alone.detectable!);
    expect(verdictOf(pairsOf(0.5, 0.02, 10), 0, others)).toMatchObject({ verdict: "unsure", detectable: null });
    expect([minPairs(0.05, 1), minPairs(0.05, 47), minPairs(0.05 / 3, 47)]).toEqual([6, 11, 13]);
  });

  test("the detectable change is never less than the margin, even if all pairs are equal", () => {
    const alike = new Array(10).fill({ baseNs: 100, ns: 100, ratio: 0 });
    expect(verdictOf(alike).detectable).toBeCloseTo(0.03, 12);
    expect(verdictOf(alike, 0.08).detectable).toBeCloseTo(0.08, 12);
  });

  test("fewer than six pairs give the verdict `unsure`, however large the change is", () => {
    for (let count = 1; count < 6; count++) {
      expect(verdictOf(pairsOf(0.5, 0.01, count))).toMatchObject({ verdict: "unsure", detectable: null });
    }
  });

  test("a change of one probe among many needs more pairs to be significant", () => {
    const others = Array.from({ length: 60 }, (_, i) => pairsOf(0, 0.02, 8, i + 2));
    expect(verdictOf(pairsOf(0.1, 0.02, 8)).verdict).toBe("regressed");
    expect(verdictOf(pairsOf(0.1, 0.02, 8), 0, others).verdict).toBe("unsure");
    expect(verdictOf(pairsOf(0.1, 0.02, 20), 0, others).verdict).toBe("regressed");
  });

  test("the same code raises at most 20 false alarms in 400 analyses", () => {
    let alarms = 0;
    for (let seed = 0; seed < 400; seed++) {
      const { verdict } = verdictOf(pairsOf(0, 0.1, 8, seed));
      if (verdict === "regressed" || verdict === "improved") alarms++;
    }
    expect(alarms).toBeLessThanOrEqual(20);
  });

  test("a probe without pairs gets no verdict", () => {
    expect(judge(new Map([["it", []]]), { alpha: 0.05, noiseOf: () => 0 })).toEqual([]);
  });

  test("one false alarm is allowed forevery twenty runs", () => {
    expect([1, 19, 20, 40].map(maxFalseAlarms)).toEqual([0, 0, 1, 2]);
  });
});

describe("noise", () => {
  test("is the 95th percentile of at least five differences measured on this machine", () => {
    const directory = mkdtempSync(join(tmpdir(), "plasmid-noise-"));
    try {
      process.env.PLASMID_PERF_KEPT = join(directory, "deep");
      for (let i = 0; i < 4; i++) addNoise(new Map([["peek", 0.01 * (i % 2 ? 1 : -1)]]));
      expect(noiseOf(readNoise(), "peek")).toBe(0);
      addNoise(new Map([["peek", -0.05]]));
      expect(noiseOf(readNoise(), "peek")).toBeWithin(0.03, 0.05);
      expect(noiseOf(readNoise(), "put")).toBe(0);
      expect(noiseLevel(readNoise().changes.peek!, 0.95)).toBe(noiseOf(readNoise(), "peek"));
      expect(Date.parse(readNoise().changes.peek![0]!.at)).toBeWithin(Date.now() - 60_000, Date.now() + 1);
      for (let i = 0; i < 80; i++) addNoise(new Map([["peek", 0.02]]));
      expect(readNoise().changes.peek).toHaveLength(60);
      writeFileSync(
        savedPath("noise.json"),
        JSON.stringify({ ...readNoise(), machine: readNoise().machine.replace(/Linux .*/, "Linux 7.1.0-later") }),
      );
      expect(noiseOf(readNoise(), "peek")).toBe(0.02);
      writeFileSync(savedPath("noise.json"), JSON.stringify({ ...readNoise(), machine: "another" }));
      expect(noiseOf(readNoise(), "peek")).toBe(0);
      // An older format, in which the differences have no dates.
      const undated = { machine: machineName(), changes: { peek: [9, 9, 9, 9, 9, 9] } };
      writeFileSync(savedPath("noise.json"), JSON.stringify(undated));
      expect(noiseOf(readNoise(), "peek")).toBe(0);
    } finally {
      delete process.env.PLASMID_PERF_KEPT;
      rmSync(directory, { recursive: true });
    }
  });
});

test("a run counts towards the noise only with at least the usual number and length of pairs", () => {
  expect(hasDefaultBudget({ pairs: 10, budget: DEFAULT_BUDGET })).toBe(true);
  expect(hasDefaultBudget({ pairs: 11, budget: { ...DEFAULT_BUDGET } })).toBe(true);
  expect(hasDefaultBudget({ pairs: 9, budget: DEFAULT_BUDGET })).toBe(false);
  expect(hasDefaultBudget({ pairs: 10, budget: { ...DEFAULT_BUDGET, slices: 4 } })).toBe(false);
});

test("coresOf returns the cores that a process may use", () => {
  expect(coresOf("Name:\tbun\nCpus_allowed_list:\t0-2,5\nMems: 0")).toEqual([0, 1, 2, 5]);
  expect(coresOf("Cpus_allowed_list:\t3")).toEqual([3]);
  expect(coresOf("")).toEqual([]);
});

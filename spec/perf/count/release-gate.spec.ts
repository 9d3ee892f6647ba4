import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Count } from "../../../perf/count/counting.ts";
import { type Accepted, changesSinceRelease, readAccepted } from "../../../perf/count/release-gate.ts";
import { temporaryFolder } from "../../support/program.ts";

const ENTRY: Accepted = { release: "0.5", probe: "peek", total: 20, why: "a new check" };

/** Judges consecutive counts against 1,000 instructions with 200 in the core, and checks that all were needed. */
async function verdictOf(accepted: Accepted[], ...results: [total: number, core: number][]): Promise<string> {
  const countsOf = (total: number, core: number): Count[] => [{ probe: "peek", total, core, functions: {} }];
  const changes = await changesSinceRelease(async () => [countsOf(1000, 200), countsOf(...results.shift()!)], accepted);
  expect(results).toEqual([]);
  return changes[0]!.verdict;
}

test("an increase fails if it exceeds either bound in two counts", async () => {
  expect(await verdictOf([], [1040, 204])).toBe("allowed");
  expect(await verdictOf([], [1060, 200], [1000, 200])).toBe("same");
  expect(await verdictOf([], [1060, 200], [1060, 200])).toBe("more");
  expect(await verdictOf([], [900, 210], [900, 210])).toBe("more");
});

test("one unusually low count of the release fails nothing", async () => {
  const bases = [185, 200];
  const countsOf = (core: number): Count[] => [{ probe: "peek", total: 1000, core, functions: {} }];
  const [change] = await changesSinceRelease(async () => [countsOf(bases.shift()!), countsOf(200)], []);
  expect(change!.verdict).toBe("same");
});

test("an accepted increase raises one bound of one probe", async () => {
  expect(await verdictOf([ENTRY], [1190, 200])).toBe("allowed");
  expect(await verdictOf([ENTRY], [1210, 200], [1210, 200])).toBe("more");
  expect(await verdictOf([ENTRY], [1000, 210], [1000, 210])).toBe("more");
  expect(await verdictOf([{ ...ENTRY, probe: "get" }], [1190, 200], [1190, 200])).toBe("more");
});

test("an accepted increase needs a reason and a number, and expires with the next release", () => {
  using directory = temporaryFolder("accepted");
  const read = (release: string, entry: unknown) => {
    const file = join(directory.path, "accepted.json");
    writeFileSync(file, JSON.stringify([entry]));
    return readAccepted(release, file);
  };
  expect(read("0.5", ENTRY)).toEqual([ENTRY]);
  expect(read("0.6", ENTRY)).toEqual([]);
  for (const wrong of [{ why: "" }, { total: "20%" }])
    expect(() => read("0.5", { ...ENTRY, ...wrong })).toThrow("accepted.json can't be read");
});

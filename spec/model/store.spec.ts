import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { run } from "../../scripts/command.ts";
import { temporaryFolder } from "../support/program.ts";

const model = join(import.meta.dir, "store.pml");
const lanesModel = join(import.meta.dir, "lanes.pml");
const linkModel = join(import.meta.dir, "link.pml");
const watchesModel = join(import.meta.dir, "watches.pml");
const spin = Bun.which("spin");
if (spin === null) console.error("spin is missing, so the model is not checked: apt-get install spin");

async function mutantsOf(path: string) {
  const text = await Bun.file(path).text();
  return [...text.matchAll(/^#define (\w+) +(\d+) +\/\* (.+) \*\/$/gm)]
    .map(([, name, number, planted]) => ({ name: name!, number: number!, planted: planted! }))
    .filter(({ name }) => new RegExp(`MUTANT [!=]= ${name}\\b`).test(text));
}
const mutants = await mutantsOf(model);
const laneMutants = await mutantsOf(lanesModel);
const linkMutants = await mutantsOf(linkModel);
const watchMutants = await mutantsOf(watchesModel);

/** The mutants that only a variant of the model can find. */
const VARIANTS: Record<string, string> = {
  SAME_COPY: "-DPROMISES",
  BROKEN_PROMISE: "-DPROMISES",
  STALE_VERSION: "-DRELEASES",
  PUNCH_FIRST: "-DRELEASES",
  STALE_FILL: "-DRELEASES",
  STALE_RESERVE: "-DHANDOVER",
  HEAD_STAYS: "-DHANDOVER",
};

interface Proof {
  errors: number;
  states: number;
  /** The violated invariant. */
  said: string;
}

/** Checks all reachable states of the model, up to the first wrong one. Fails if it exceeds the memory limit. */
async function check(mutant: string, optimise: string, variant = "", path = model): Promise<Proof> {
  using folder = temporaryFolder("model");
  const inFolder = (command: string) => run(["sh", "-c", `cd '${folder.path}' && ${command}`], { timeoutMs: 240_000 });
  const built = await inFolder(
    `'${spin}' -DMUTANT=${mutant} ${variant} -a '${path}' && cc ${optimise} -w -DSAFETY -DMEMLIM=3000 -o pan pan.c`,
  );
  expect(built).toMatchObject({ code: 0 });
  const { output } = await inFolder("./pan -m100000 -w25");
  expect(output).not.toContain("too small");
  return {
    errors: Number(/errors: (\d+)/.exec(output)?.[1] ?? Number.NaN),
    states: Number(/(\d+) states, stored/.exec(output)?.[1] ?? Number.NaN),
    said: /^pan:1: (.*)$/m.exec(output)?.[1] ?? output,
  };
}

describe.skipIf(spin === null)("two processes, one of which may be killed at any step", () => {
  test("never drop a retained object, read the wrong object or wait forever", async () => {
    const { errors, states, said } = await check("0", "-O2");
    expect(said).toContain("elapsed time");
    expect(errors).toBe(0);
    expect(states).toBeGreaterThan(1e6);
    console.log(`${states} states`);
  }, 300_000);

  test("lose no promised object and read no bytes of a dropped copy", async () => {
    const { errors, states } = await check("0", "-O2", "-DPROMISES");
    expect(errors).toBe(0);
    expect(states).toBeGreaterThan(1e5);
  }, 300_000);

  test("keep no replaced object and write to no missing page", async () => {
    const { errors, states } = await check("0", "-O2", "-DRELEASES");
    expect(errors).toBe(0);
    expect(states).toBeGreaterThan(1e5);
  }, 300_000);

  test("hand the lock over without waiting forever for a dead process", async () => {
    const { errors, states } = await check("0", "-O0", "-DHANDOVER -DROUNDS=3");
    expect(errors).toBe(0);
    expect(states).toBeGreaterThan(1e3);
  }, 300_000);

  test("the model has 19 mutants", () => expect(mutants.length).toBe(19));

  for (const { name, number, planted } of mutants) {
    test(`the model fails if ${planted} (${name})`, async () => {
      const { errors, said } = await check(number, "-O0", VARIANTS[name]);
      expect(errors).toBe(1);
      expect(said).toMatch(/^(assertion violated|invalid end state)/);
    }, 300_000);
  }
});

describe.skipIf(spin === null)("two processes in their lanes, one of which may be killed at any step", () => {
  test("leave the lock's holder a consistent store", async () => {
    const { errors, states } = await check("0", "-O1", "", lanesModel);
    expect(errors).toBe(0);
    expect(states).toBeGreaterThan(1e5);
  }, 300_000);

  test("the model has 12 mutants", () => expect(laneMutants.length).toBe(12));

  for (const { name, number, planted } of laneMutants) {
    test(`the model fails if ${planted} (${name})`, async () => {
      const { errors, said } = await check(number, "-O0", "", lanesModel);
      expect(errors).toBe(1);
      expect(said).toMatch(/^assertion violated/);
    }, 300_000);
  }
});

describe.skipIf(spin === null)(
  "a sender that may be killed at any step, and a receiver that polls, naps and sleeps",
  () => {
    test("deliver every message once, whole and in order", async () => {
      const { errors, states } = await check("0", "-O0", "", linkModel);
      expect(errors).toBe(0);
      expect(states).toBeGreaterThan(1e3);
    }, 300_000);

    test("the model has 12 mutants", () => expect(linkMutants.length).toBe(12));

    for (const { name, number, planted } of linkMutants) {
      test(`the model fails if ${planted} (${name})`, async () => {
        const { errors, said } = await check(number, "-O0", "", linkModel);
        expect(errors).toBe(1);
        expect(said).toMatch(/^assertion violated/);
      }, 300_000);
    }
  },
);

describe.skipIf(spin === null)("an event loop with several watches, and wakers that may be killed at any step", () => {
  test("miss no change", async () => {
    const { errors, states } = await check("0", "-O1", "", watchesModel);
    expect(errors).toBe(0);
    expect(states).toBeGreaterThan(1e4);
  }, 300_000);

  test("the model has 6 mutants", () => expect(watchMutants.length).toBe(6));

  for (const { name, number, planted } of watchMutants) {
    test(`the model fails if ${planted} (${name})`, async () => {
      const { errors, said } = await check(number, "-O0", "", watchesModel);
      expect(errors).toBe(1);
      expect(said).toMatch(/^assertion violated/);
    }, 300_000);
  }
});

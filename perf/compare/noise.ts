import { readSaved, save } from "../run/saved.ts";
import { machineName, withoutKernel } from "./machine.ts";
import { type Difference, noiseLevel } from "./noise-level.ts";

/**
 * This machine's measurement noise: for each probe, the changes measured when comparing a checkout with itself at the
 * default settings, oldest first.
 */
export interface Noise {
  schema: number;
  machine: string;
  changes: Record<string, Difference[]>;
}

/** Results retained per probe; older ones are dropped. */
const MAX_DIFFERENCES = 60;
const FILE = "noise.json";
const SCHEMA = 2;

/** Reads this machine's noise. Data from another machine is ignored. */
export function readNoise(): Noise {
  const machine = machineName();
  const noise = readSaved<Noise>(FILE);
  const isOurs = noise?.schema === SCHEMA && withoutKernel(noise.machine) === withoutKernel(machine);
  return isOurs ? noise : { schema: SCHEMA, machine, changes: {} };
}

/** Adds the result of a comparison of a checkout with itself. */
export function addNoise(changes: ReadonlyMap<string, number>, at = new Date().toISOString()): void {
  const noise = readNoise();
  for (const [probe, change] of changes) {
    noise.changes[probe] = [...(noise.changes[probe] ?? []), { at, change }].slice(-MAX_DIFFERENCES);
  }
  save(FILE, noise);
}

/** Returns a probe's noise: the 95th percentile of its self-comparison differences, or 0 with fewer than five. */
export function noiseOf({ changes }: Noise, probe: string): number {
  const differences = changes[probe] ?? [];
  return differences.length < 5 ? 0 : noiseLevel(differences, 0.95);
}

/** The model of examples/inference.ts, which crashes on a flight at 25:00, and hangs on one at 26:00. */
import { actor } from "plasmid-store/tasks";
import { type Page, Scorer } from "../../examples/inference.ts";

class FaultyScorer extends Scorer {
  override predict(pages: Page[]): ReturnType<Scorer["predict"]> {
    const has = (hour: number) => pages.some(({ classes }) => classes.includes(4 * hour));
    if (has(25)) process.kill(process.pid, "SIGKILL");
    if (has(26)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    return super.predict(pages);
  }
}

export const FaultyModel = actor(import.meta, "FaultyModel", FaultyScorer, {
  create: async (file: string) => Object.assign(new FaultyScorer(), await Scorer.load(file)),
});

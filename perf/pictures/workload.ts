/** Gives the server's page something to show: puts that come in waves, and tasks. It runs until its stdin closes. */
import type { ObjectRef } from "../../src/index.ts";
import { Pool, TaskError } from "../../src/tasks/index.ts";
import { respond } from "../run/child.ts";
import { embedText, resizeImage, sendEmail } from "./tasks.ts";

const STEP_MS = 200;
const WAVE_STEPS = 400;
const TASKS = [resizeImage, sendEmail, resizeImage, embedText];

const pool = await Pool.connect("main", { directory: process.argv[2]! });
const { store } = pool;
store.put(new Float32Array(2_000_000), { name: "models/weights" });
using _weights = store.lease("models/weights");
void Bun.stdin.text().then(() => process.exit());
respond("ready");

/** The newest frames. The older ones are evictable. */
const held: ObjectRef[] = [];
for (let step = 0; ; step++) {
  const wave = 1 + 0.5 * Math.sin((2 * Math.PI * step) / WAVE_STEPS);
  for (let i = 0; i < 5 * wave; i++) {
    const frame = new Uint8Array(40_000 + Math.round(80_000 * Math.random()));
    held.push(await store.putAsync(frame, { name: `frames/${step}/${i}`, pin: false }));
  }
  while (held.length > 350 * wave) held.shift()![Symbol.dispose]();
  pool.run(TASKS[step % TASKS.length]!, step).catch(error => {
    if (!(error instanceof TaskError)) throw error;
  });
  await Bun.sleep(STEP_MS);
}

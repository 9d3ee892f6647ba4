import { once } from "node:events";
import { Option } from "commander";
import { mainFile } from "../../runtime/process/process.ts";
import { now } from "../../runtime/time/clock.ts";
import { Store } from "../../store/store.ts";
import { type CommonOptions, command, DIRECTORY_OPTION, JSON_OPTION } from "../shared/command.ts";
import { print, printJson } from "../shared/output.ts";

interface Options extends CommonOptions {
  answer?: string;
}

/** Duration of each of the five measurements. */
const MEASURE_MS = 400;
/** Calls timed together as one batch, to amortize the cost of reading the clock. */
const BATCH_SIZE = 100;

export const bench = command("bench", {
  usage: "[OPTION...]",
  summary: "measure put, get and wake on this machine",
  about:
    "Measures the latency of a put, a get and waking another process. Runs for two seconds in a temporary " +
    "store. Other load on the machine affects the results.",
  examples: ["plasmid bench"],
})
  .option(...DIRECTORY_OPTION)
  .option(...JSON_OPTION)
  .addOption(new Option("--answer <STORE>").hideHelp())
  .action(async (options: Options) => {
    if (options.answer !== undefined) await answer(options.answer, options);
    else await measure(options);
  });

async function measure({ directory, json }: Options): Promise<void> {
  const name = `bench-${crypto.randomUUID()}`;
  using store = Store.open(name, { directory, capacity: "64MiB", lifetime: "last-close" });
  const small = { id: 1, name: "small", tags: ["a", "b"] };
  const large = new Uint8Array(1024 * 1024).fill(1);
  const [smallRef, largeRef] = [store.put(small), store.put(large)];
  const results = {
    putSmallNs: timePerCall(() => store.put(small)),
    getSmallNs: timePerCall(() => store.peek(smallRef)),
    putMiBNs: timePerCall(() => store.free(store.put(large)), 1),
    getMiBNs: timePerCall(() => store.peek(largeRef)),
    wakeNs: await wakeLatency(store, directory),
  };
  if (json) {
    printJson(results);
    return;
  }
  const { putSmallNs, getSmallNs, putMiBNs, getMiBNs, wakeNs } = results;
  print(
    [
      `put of a small object     ${timeText(putSmallNs)}`,
      `get of a small object     ${timeText(getSmallNs)}`,
      `put of 1 MiB              ${timeText(putMiBNs)}   ${(2 ** 20 / putMiBNs).toFixed(1)} GB/s`,
      `get of 1 MiB, in place    ${timeText(getMiBNs)}`,
      `waking another process    ${timeText(wakeNs)}`,
    ].join("\n"),
  );
}

/** Returns nanoseconds per call. Uses the median batch, because other processes preempt some batches. */
function timePerCall(call: () => unknown, calls = BATCH_SIZE): number {
  const times: number[] = [];
  const end = now() + MEASURE_MS;
  for (let start = now(); start < end; start = now()) {
    for (let i = 0; i < calls; i++) call();
    times.push(now() - start);
  }
  const median = times.sort((a, b) => a - b)[times.length >> 1]!;
  return Math.round((median / calls) * 1e6);
}

/** Measures how long a put takes to wake another process, in ns: half the time of a round trip. */
async function wakeLatency(store: Store, directory: string | undefined): Promise<number> {
  const script = mainFile().startsWith("/$bunfs/") ? [] : [mainFile()];
  const args = ["bench", "--answer", store.name, ...(directory === undefined ? [] : ["--directory", directory])];
  // Unset BUN_INSPECT, or the child would try to listen on this process's debugger port.
  const env = { ...process.env, BUN_INSPECT: undefined };
  const { spawn } = process.getBuiltinModule("node:child_process");
  using other = spawn(process.execPath, [...script, ...args], { env, stdio: ["ignore", "ignore", "inherit"] });
  const exited = once(other, "exit");
  const ask = async (i: number) => {
    store.put(i, { name: `ask/${i}`, pin: false });
    await store.get(`answer/${i}`, { timeout: 10_000 });
  };
  await ask(0);
  const start = now();
  let asked = 0;
  while (now() - start < MEASURE_MS) await ask(++asked);
  const ns = Math.round(((now() - start) / asked / 2) * 1e6);
  store.put("end", { name: `ask/${asked + 1}` });
  await exited;
  return ns;
}

async function answer(name: string, { directory }: Options): Promise<void> {
  using store = Store.open(name, { directory, mustExist: true });
  for (let i = 0; (await store.get(`ask/${i}`, { timeout: 10_000 })) !== "end"; i++)
    store.put(i, { name: `answer/${i}`, pin: false });
}

function timeText(ns: number): string {
  const [value, unit] = ns < 1000 ? [ns, "ns"] : ns < 1e6 ? [ns / 1000, "µs"] : [ns / 1e6, "ms"];
  return `${value.toFixed(ns < 1000 ? 0 : 1).padStart(7)} ${unit}`;
}

/**
 * Gets of 1 KiB from another node, compared with a WebSocket echo of the same size. Such a get goes through the local
 * node's server, so the best it can achieve is the speed of an echo through a relay process.
 */
import { freeEverywhere } from "../cluster/large-object.ts";
import { BenchCluster, refOn } from "../cluster/nodes.ts";
import { times } from "../run/bench.ts";
import { Child } from "../run/child.ts";
import { report } from "../run/report.ts";
import { formatNumber } from "../stats/format.ts";
import { quotients, sampleOf } from "../stats/sample.ts";

const BYTES = 1024;
const WARM_UPS = 5;
/** Time for the nodes to clean up the previous round's objects. */
const PAUSE_MS = 300;
const MODES = [
  { what: "one at a time", concurrency: 1, count: 200 },
  { what: "64 in flight", concurrency: 64, count: 3200 },
] as const;

/** A client of the echo server. */
class Echo {
  readonly #socket: WebSocket;
  readonly #waiting: ((bytes: ArrayBuffer) => void)[] = [];
  readonly #message = new Uint8Array(BYTES).fill(7);

  constructor(port: number) {
    this.#socket = new WebSocket(`ws://127.0.0.1:${port}`);
    this.#socket.binaryType = "arraybuffer";
    this.#socket.onmessage = ({ data }) => this.#waiting.shift()!(data);
  }

  async open(): Promise<void> {
    await new Promise((resolve, reject) => {
      this.#socket.onopen = resolve;
      this.#socket.onerror = reject;
    });
  }

  async send(): Promise<void> {
    const answer = new Promise<ArrayBuffer>(resolve => this.#waiting.push(resolve));
    this.#socket.send(this.#message);
    if ((await answer).byteLength !== BYTES) throw new Error("the echo has the wrong size");
  }

  close(): void {
    this.#socket.close();
  }
}

/** Runs `work` for each index below `count`, `concurrency` at a time. Returns the calls per second. */
async function perSecond(count: number, concurrency: number, work: (i: number) => Promise<void>): Promise<number> {
  const start = performance.now();
  let next = 0;
  const one = async () => {
    while (next < count) await work(next++);
  };
  await Promise.all(Array.from({ length: concurrency }, one));
  return (count / (performance.now() - start)) * 1000;
}

await using cluster = await BenchCluster.start(2, "256MiB");
await using child = new Child("echo");
const port = await child.receive<number>();
await using relay = new Child("echo", [String(port)]);
const echo = new Echo(port);
await echo.open();
const relayed = new Echo(await relay.receive<number>());
await relayed.open();
const [home, reader] = cluster.nodes.map(({ store }) => store);
const rates = MODES.map(() => ({ pulls: [] as number[], echoes: [] as number[], relays: [] as number[] }));
for (let round = 0; round < WARM_UPS + times(40, 10); round++) {
  for (const [i, { concurrency, count }] of MODES.entries()) {
    const values = Array.from({ length: count }, (_, i) => new Uint8Array(BYTES).fill(i));
    const refs = home!.putMany(values);
    const remote = refs.map(ref => refOn(ref, reader!));
    const pulls = await perSecond(count, concurrency, async i => {
      const value = await reader!.get(remote[i]!);
      if (value.length !== BYTES || value[9] !== i % 256) throw new Error("received the wrong object");
    });
    const echoes = await perSecond(count, concurrency, () => echo.send());
    const relays = await perSecond(count, concurrency, () => relayed.send());
    freeEverywhere(refs.flatMap((ref, i) => [[reader!, remote[i]!] as const, [home!, ref] as const]));
    await Bun.sleep(PAUSE_MS);
    if (round < WARM_UPS) continue;
    rates[i]!.pulls.push(pulls);
    rates[i]!.echoes.push(echoes);
    rates[i]!.relays.push(relays);
  }
}
echo.close();
relayed.close();
for (const [i, { what }] of MODES.entries()) {
  const { pulls, echoes, relays } = rates[i]!;
  const ratio = sampleOf(quotients(pulls, echoes));
  report({
    what: `pulls of 1 KiB from another node, ${what}`,
    unit: "/s",
    measured: sampleOf(pulls),
    limit: { what: "a WebSocket that returns 1 KiB", measured: sampleOf(echoes) },
    ratio,
    note: `the same echo through a second process reaches ${formatNumber(sampleOf(quotients(relays, echoes)).median)} of it`,
  });
}

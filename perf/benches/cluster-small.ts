/**
 * Gets of 1 KiB that another node has, beside a WebSocket that sends as many bytes and gets them back.
 * A pull passes the server of its own node, so an echo through a process that only passes it on shows what a pull can reach.
 */
import { freeEverywhere } from "../cluster/large-object.ts";
import { BenchCluster, sent } from "../cluster/nodes.ts";
import { times } from "../run/bench.ts";
import { Child } from "../run/child.ts";
import { report } from "../run/row.ts";
import { figure } from "../stats/figure.ts";
import { quotients, sampleOf } from "../stats/sample.ts";

const BYTES = 1024;
const WARM_UPS = 5;
/** The nodes forget the objects of a round meanwhile. */
const PAUSE_MS = 300;
const WAYS = [
  { what: "one at a time", flight: 1, count: 200 },
  { what: "64 in flight", flight: 64, count: 3200 },
] as const;

/** Sends messages, and waits for each of them. */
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
    if ((await answer).byteLength !== BYTES) throw new Error("another message came back");
  }

  close(): void {
    this.#socket.close();
  }
}

/** Runs `work` for each number below `count`, with so many at once. Returns how many were done in a second. */
async function perSecond(count: number, flight: number, work: (i: number) => Promise<void>): Promise<number> {
  const start = performance.now();
  let next = 0;
  const one = async () => {
    while (next < count) await work(next++);
  };
  await Promise.all(Array.from({ length: flight }, one));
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
const rates = WAYS.map(() => ({ pulls: [] as number[], echoes: [] as number[], relays: [] as number[] }));
for (let round = 0; round < WARM_UPS + times(40, 10); round++) {
  for (const [i, { flight, count }] of WAYS.entries()) {
    const values = Array.from({ length: count }, (_, i) => new Uint8Array(BYTES).fill(i));
    const refs = home!.putMany(values);
    const there = refs.map(ref => sent(ref, reader!));
    const pulls = await perSecond(count, flight, async i => {
      const value = await reader!.get(there[i]!);
      if (value.length !== BYTES || value[9] !== i % 256) throw new Error("another object arrived");
    });
    const echoes = await perSecond(count, flight, () => echo.send());
    const relays = await perSecond(count, flight, () => relayed.send());
    freeEverywhere(refs.flatMap((ref, i) => [[reader!, there[i]!] as const, [home!, ref] as const]));
    await Bun.sleep(PAUSE_MS);
    if (round < WARM_UPS) continue;
    rates[i]!.pulls.push(pulls);
    rates[i]!.echoes.push(echoes);
    rates[i]!.relays.push(relays);
  }
}
echo.close();
relayed.close();
for (const [i, { what }] of WAYS.entries()) {
  const { pulls, echoes, relays } = rates[i]!;
  const ratio = sampleOf(quotients(pulls, echoes));
  report({
    what: `pulls of 1 KiB from another node, ${what}`,
    unit: "/s",
    measured: sampleOf(pulls),
    limit: { what: "a WebSocket that returns 1 KiB", measured: sampleOf(echoes) },
    ratio,
    goal: "0.6 of it",
    reached: ratio.median >= 0.6,
    note: `the same echo through a second process reaches ${figure(sampleOf(quotients(relays, echoes)).median)} of it`,
  });
}

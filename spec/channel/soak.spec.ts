import { expect, test } from "bun:test";
import { join } from "node:path";
import { Channel } from "../../src/channel/index.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";
import { Child } from "../store/process.ts";
import { randomFrom, SEED } from "../support/random.ts";

/** The seconds that each test lasts. `verify:soak` sets 300. */
const SECONDS = Number(process.env.PLASMID_CHANNEL_SOAK_SECONDS ?? 4);

const PROGRAM = join(import.meta.dir, "soak-program.ts");
const SENDERS = 2;
const RECEIVERS = 3;

cleanUpAfterEach();

/** A process and its output. */
class Party {
  readonly lines: string[] = [];
  readonly ended: Promise<void>;
  readonly #child: Child;
  isKilled = false;

  constructor(how: string, store: string, id: number) {
    this.#child = new Child([process.execPath, PROGRAM, how, directory, store, `${id}`]);
    this.ended = this.#listen();
  }

  async kill(): Promise<void> {
    this.isKilled = true;
    await this.#child.kill();
    await this.ended;
  }

  async stop(ms: number): Promise<void> {
    this.#child.signal("SIGSTOP");
    await Bun.sleep(ms);
    this.#child.signal("SIGCONT");
  }

  end(): Promise<void> {
    this.#child.send("end");
    return this.ended;
  }

  async #listen(): Promise<void> {
    for (;;) {
      const line = await this.#child.line().catch(() => undefined);
      if (line === undefined) break;
      this.lines.push(line);
    }
    if (!this.isKilled) expect(await this.#child.exited).toBe(0);
  }
}

/** Counts the messages that arrived after a later message of the same sender. */
function lateMessages({ lines }: Party): number {
  const last = new Map<string, number>();
  let late = 0;
  for (const line of lines) {
    const [sender, number] = line.split(" ") as [string, string];
    if (Number(number) < (last.get(sender) ?? -1)) late++;
    last.set(sender, Number(number));
  }
  return late;
}

/** Lets processes send and receive while it kills and stops some of them. Returns all processes and the number of stops. */
async function disturb(how: "take" | "lease"): Promise<{ senders: Party[]; receivers: Party[]; stops: number }> {
  const store = freshStore({ capacity: "64MiB" });
  using channel = Channel.open(store, "messages", { capacity: 32 });
  const random = randomFrom(SEED);
  let id = 0;
  let stops = 0;
  const start = (what: string) => new Party(what, store.name, id++);
  const senders = Array.from({ length: SENDERS }, () => start("send"));
  const receivers = Array.from({ length: RECEIVERS }, () => start(how));
  for (const end = performance.now() + SECONDS * 1000; performance.now() < end;) {
    await Bun.sleep(20 + random(300));
    const [list, what] = random(3) === 0 ? ([senders, "send"] as const) : ([receivers, how] as const);
    // On a busy machine, a process needs a while to start.
    const working = list.filter(({ isKilled, lines }) => !isKilled && lines.length > 0);
    const party = working[random(working.length)];
    if (party === undefined) continue;
    if (random(4) === 0) {
      stops++;
      await party.stop(random(300));
    } else {
      await party.kill();
      list.push(start(what));
    }
  }
  await Promise.all(senders.filter(({ isKilled }) => !isKilled).map(party => party.end()));
  channel.end();
  await Promise.all(receivers.map(({ ended }) => ended));
  expect([channel.length, channel.receivers]).toEqual([0, 0]);
  store.check();
  return { senders, receivers, stops };
}

const options = { timeout: (SECONDS + 60) * 1000 };

test(
  `every sent message is finished in ${SECONDS} s of kills (PLASMID_TEST_SEED=${SEED})`,
  async () => {
    const { senders, receivers } = await disturb("lease");
    const done = new Set(receivers.flatMap(({ lines }) => lines));
    const sent = senders.flatMap(({ lines }) => lines);
    expect(sent.length).toBeGreaterThan(0);
    expect(sent.filter(line => !done.has(line))).toEqual([]);
    expect([...done].filter(line => line.includes("damaged"))).toEqual([]);
  },
  options,
);

test(
  `a message arrives at most once in ${SECONDS} s of kills (PLASMID_TEST_SEED=${SEED})`,
  async () => {
    const { senders, receivers, stops } = await disturb("take");
    const got = receivers.flatMap(({ lines }) => lines);
    const arrived = new Set(got);
    const kills = receivers.filter(({ isKilled }) => isKilled).length;
    expect(arrived.size).toBe(got.length);
    // A receiver may be killed after it has taken a message but before it prints the message.
    const lost = senders.flatMap(({ lines }) => lines).filter(line => !arrived.has(line));
    expect(lost.length).toBeLessThanOrEqual(kills);
    expect(got.length).toBeGreaterThan(0);
    expect(got.filter(line => line.includes("damaged"))).toEqual([]);
    // A message is late only if a killed or stopped receiver had fetched it but not begun it.
    const late = receivers.reduce((sum, party) => sum + lateMessages(party), 0);
    expect(late).toBeLessThanOrEqual(kills + stops);
  },
  options,
);

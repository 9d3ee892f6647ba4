import { expect, test } from "bun:test";
import { Channel, type Job } from "../../src/channel/index.ts";
import { cleanUpAfterEach, collected, freshStore, repetitions, sameStore } from "../store/fresh.ts";
import fc from "../support/fast-check.ts";
import { scaled } from "../support/long.ts";
import { advanceClock, HOUR } from "./clock.ts";
import { Model, type ModelReceiver, messageOf, numberOf } from "./model.ts";

cleanUpAfterEach();

interface Receiver extends ModelReceiver {
  iterator: AsyncIterator<number | Job<number>>;
  jobs: { number: number; job: Job<number> }[];
}

interface Real {
  channels: Channel<unknown>[];
  /** Lets all delays expire. */
  tick(): void;
}

type Command = fc.AsyncCommand<Model<Receiver>, Real>;

function command(
  text: string,
  run: (model: Model<Receiver>, real: Real) => unknown,
  when = (_: Model<Receiver>) => true,
): Command {
  return {
    check: model => when(model),
    run: async (model, real) => {
      await run(model, real);
      const [channel] = real.channels;
      expect([channel!.length, channel!.receivers, channel!.dropped, channel!.delayed]).toEqual([
        model.length,
        model.receivers.length,
        model.dropped,
        model.delayed.length,
      ]);
    },
    toString: () => text,
  };
}

const pick = <T>(list: readonly T[], n: number): T => list[n % list.length]!;

const hasReceiver = ({ receivers }: Model<Receiver>) => receivers.length > 0;
const hasJob = ({ receivers }: Model<Receiver>) => receivers.some(({ jobs }) => jobs.length > 0);

const isQueue = ({ fansOut }: Model<Receiver>) => !fansOut;

function settle(n: number, again: boolean, delay = 0): Command {
  const run = (model: Model<Receiver>) => {
    const receiver = pick(
      model.receivers.filter(({ jobs }) => jobs.length > 0),
      n,
    );
    const [{ number, job }] = receiver.jobs.splice(n % receiver.jobs.length, 1) as [{ number: number; job: Job }];
    expect(again ? job.retry({ delay }) : job.done()).toBe(true);
    if (again) model.retry(receiver, number, delay > 0);
  };
  return command(
    `${again ? "retry" : "done"} ${n} ${delay}`,
    run,
    model => hasJob(model) && (delay === 0 || isQueue(model)),
  );
}

const index = fc.nat({ max: 20 });

const commands = [
  index.map(n =>
    command(`trySend ${n}`, (model, { channels }) => {
      const value = messageOf(model.sent);
      expect(pick(channels, n).trySend(value)).toBe(model.send());
    }),
  ),
  fc.tuple(index, fc.integer({ min: 1, max: 5 })).map(([n, count]) =>
    command(
      `sendMany ${n} ${count}`,
      async (model, { channels }) => {
        const values = Array.from({ length: count }, (_, i) => messageOf(model.sent + i));
        for (let i = 0; i < count; i++) model.send();
        await pick(channels, n).sendMany(values);
      },
      model => model.length + count <= model.options.capacity,
    ),
  ),
  fc.tuple(index, fc.boolean()).map(([n, leases]) =>
    command(
      `receive ${n} ${leases}`,
      (model, { channels }) => {
        const channel = pick(channels, n) as Channel<number>;
        const iterator = leases ? channel.leased() : channel[Symbol.asyncIterator]();
        model.receivers.push({ iterator, leases, jobs: [], queue: [], again: [] });
      },
      ({ receivers }) => receivers.length < 4,
    ),
  ),
  index.map(n =>
    command(
      `next ${n}`,
      async model => {
        const receiver = pick(model.receivers, n);
        const possible = model.next(receiver);
        if (possible.length === 0) return;
        const { value } = await receiver.iterator.next();
        const number = numberOf(receiver.leases ? (value as Job).value : value);
        expect(possible).toContain(number);
        model.take(receiver, number);
        if (receiver.leases) receiver.jobs.push({ number, job: value as Job<number> });
      },
      hasReceiver,
    ),
  ),
  index.map(n => settle(n, false)),
  index.map(n => settle(n, true)),
  index.map(n => settle(n, true, HOUR)),
  index.map(n =>
    command(
      `trySend ${n} with a delay`,
      (model, { channels }) => {
        const value = messageOf(model.sent);
        expect(pick(channels, n).trySend(value, { delay: HOUR })).toBe(model.send(true));
      },
      isQueue,
    ),
  ),
  fc.constant(
    command("tick", (model, { tick }) => {
      tick();
      model.tick();
    }),
  ),
  index.map(n =>
    command(
      `leave ${n}`,
      async model => {
        const receiver = pick(model.receivers, n);
        await receiver.iterator.return!();
        model.leave(receiver);
      },
      hasReceiver,
    ),
  ),
];

const anyOptions = fc.record({
  capacity: fc.integer({ min: 1, max: 12 }),
  mode: fc.constantFrom("queue" as const, "fanout" as const),
  overflow: fc.constantFrom("wait" as const, "drop-oldest" as const, "error" as const),
});

test("a channel agrees with a naive model after any sequence of calls", async () => {
  const store = freshStore();
  const stores = [store, sameStore(store), sameStore(store)];
  let runs = 0;
  await fc.assert(
    fc.property(anyOptions, fc.commands(commands, { maxCommands: 60 }), async (options, sequence) => {
      const name = `jobs/${runs++}`;
      const channels = stores.map(each => Channel.open<unknown>(each, name, options));
      const model = new Model<Receiver>(options);
      const tick = () => advanceClock(store, name, 2 * HOUR);
      try {
        await fc.asyncModelRun(() => ({ model, real: { channels, tick } }), sequence);
        for (const receiver of [...model.receivers]) {
          await receiver.iterator.return!();
          model.leave(receiver);
        }
        tick();
        channels[0]!.end();
        const left = (await Array.fromAsync(channels[0]!)).map(numberOf).sort((a, b) => a - b);
        expect(left).toEqual(model.waiting.sort((a, b) => a - b));
      } finally {
        for (const channel of channels) channel.close();
        Channel.destroy(store, name);
      }
    }),
    { numRuns: repetitions(scaled(60, 300)) },
  );
  // No message is left, but the stack may still refer to some views.
  expect(await collected(() => store.stats().objects <= stores.length + 5)).toBe(true);
}, 60_000);

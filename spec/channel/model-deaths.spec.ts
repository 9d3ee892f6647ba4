import { expect, test } from "bun:test";
import { join } from "node:path";
import { Channel, type ChannelOptions, type Job } from "../../src/channel/index.ts";
import { cleanUpAfterEach, directory, freshStore, repetitions } from "../store/fresh.ts";
import { type Body, type Child, startProcess } from "../store/process.ts";
import fc from "../support/fast-check.ts";
import { scaled } from "../support/long.ts";
import { advanceClock, HOUR } from "./clock.ts";
import { Model, type ModelReceiver } from "./model.ts";

cleanUpAfterEach();

const MODULE = join(import.meta.dir, "..", "..", "src", "channel", "index.ts");
const ACTORS = 3;
const SPARE = 2;

/** A receiver of an actor. Its jobs are named by the numbers of their messages. */
interface Receiver extends ModelReceiver {
  actor: number;
  id: number;
}

type Request =
  | { act: "open"; store: string; name: string }
  | { act: "send"; number: number; delay: number }
  | { act: "receive"; receiver: number; leases: boolean }
  | { act: "next" | "leave"; receiver: number }
  | { act: "settle"; receiver: number; number: number; again: boolean; delay: number };

/** Runs the requests one after the other. */
const act: Body<[string, string]> = async ({ plasmid, say, hear }, module, directory) => {
  const { Channel } = (await import(module)) as typeof import("../../src/channel/index.ts");
  type Message = { number: number; bytes: Uint8Array };
  type Request = { act: string; store: string; name: string; number: number; receiver: number; delay: number } & Record<
    string,
    boolean
  >;
  let channel: Channel<Message>;
  let store: ReturnType<typeof plasmid.Store.open> | undefined;
  const receivers = new Map<number, AsyncIterator<Message | Job<Message>>>();
  // In a channel that fans out, several receivers have a job of the same message.
  const jobs = new Map<string, Job<Message>>();
  const does = async ({
    act,
    store: from,
    name,
    number,
    receiver,
    leases,
    again,
    delay,
  }: Request): Promise<unknown> => {
    if (act === "open") {
      store?.close();
      store = plasmid.Store.open(from, { directory, mustExist: true });
      channel = Channel.open(store, name);
      return receivers.clear();
    }
    // Every fourth message is large enough to be read in place.
    if (act === "send")
      return channel.trySend({ number, bytes: new Uint8Array(number % 4 === 3 ? 40_000 : 10).fill(number) }, { delay });
    if (act === "receive")
      return void receivers.set(receiver, leases ? channel.leased() : channel[Symbol.asyncIterator]());
    if (act === "leave") return void (await receivers.get(receiver)!.return!());
    if (act === "settle") return jobs.get(`${receiver}/${number}`)![again ? "retry" : "done"]({ delay });
    const { value } = await receivers.get(receiver)!.next();
    const message = "value" in value ? value.value : value;
    if (message.bytes.some((byte: number) => byte !== message.number % 256)) throw new Error("a message is damaged");
    if ("value" in value) jobs.set(`${receiver}/${message.number}`, value);
    return message.number;
  };
  say("here");
  for (let line = await hear(); line !== undefined; line = await hear())
    say({ result: (await does(JSON.parse(line))) ?? null });
};

/** The actors' processes. They outlive the channels, and spare processes replace those that are killed. */
class Cast {
  readonly acting: Child[] = [];
  readonly #spare: Child[] = [];
  #opened: Request | undefined;

  async begin(opened: Request): Promise<void> {
    this.#opened = opened;
    while (this.acting.length < ACTORS) this.acting.push(await this.#next());
    for (const who of this.acting.keys()) await this.ask(who, opened);
  }

  async ask(who: number, request: Request): Promise<unknown> {
    this.acting[who]!.send(JSON.stringify(request));
    return await this.answer(who);
  }

  async answer(who: number): Promise<unknown> {
    return (await this.acting[who]!.json<{ result: unknown }>()).result;
  }

  /** Kills a process `afterUs` microseconds after it got a request. */
  async kill(who: number, request: Request, afterUs: number): Promise<void> {
    const child = this.acting[who]!;
    child.send(JSON.stringify(request));
    for (const end = performance.now() + afterUs / 1000; performance.now() < end;);
    await child.kill();
    this.acting[who] = await this.#next();
    await this.ask(who, this.#opened!);
  }

  /** Stops a process for a moment after it got a request. */
  async stop(who: number, request: Request, afterUs: number): Promise<unknown> {
    const child = this.acting[who]!;
    child.send(JSON.stringify(request));
    for (const end = performance.now() + afterUs / 1000; performance.now() < end;);
    child.signal("SIGSTOP");
    await Bun.sleep(2);
    child.signal("SIGCONT");
    return await this.answer(who);
  }

  async #next(): Promise<Child> {
    while (this.#spare.length < SPARE) this.#spare.push(startProcess(act, MODULE, directory));
    const child = this.#spare.shift()!;
    expect(await child.line()).toBe("here");
    return child;
  }
}

type Fate = "lives" | "stops" | "dies";

/** A step: an actor gets a request, and then lives, stops for a moment, or dies. */
interface Step {
  act: Request["act"];
  who: number;
  which: number;
  flag: boolean;
  fate: Fate;
  afterUs: number;
}

const pick = <T>(list: readonly T[], n: number): T | undefined => list[n % Math.max(1, list.length)];

/** Returns the request of a step, or undefined if the model does not allow it. */
function requestOf(model: Model<Receiver>, { act, who, which, flag }: Step, id: number): Request | undefined {
  const own = model.receivers.filter(({ actor }) => actor === who);
  const receiver = pick(own, which);
  const delay = !model.fansOut && which % 4 === 0 ? HOUR : 0;
  if (act === "send") return { act, number: model.sent, delay };
  if (act === "receive") return own.length < 3 ? { act, receiver: id, leases: flag } : undefined;
  if (receiver === undefined) return undefined;
  if (act === "next") return model.next(receiver).length > 0 ? { act, receiver: receiver.id } : undefined;
  if (act === "leave") return { act, receiver: receiver.id };
  const job = pick(
    own.flatMap(({ id, jobs }) => jobs.map(({ number }) => ({ receiver: id, number }))),
    which,
  );
  return job && { act: "settle", ...job, again: flag, delay };
}

/** Applies a successful request to the model. */
function apply(model: Model<Receiver>, actor: number, request: Request, result: unknown): void {
  const receiver = model.receivers.find(({ id }) => "receiver" in request && id === request.receiver);
  if (request.act === "send") {
    expect(result).toBe(model.send(request.delay > 0));
  } else if (request.act === "receive") {
    model.receivers.push({ actor, id: request.receiver, leases: request.leases, jobs: [], queue: [], again: [] });
  } else if (request.act === "next") {
    expect(model.next(receiver!)).toContain(result as number);
    model.take(receiver!, result as number);
    if (receiver!.leases) receiver!.jobs.push({ number: result as number });
  } else if (request.act === "leave") {
    model.leave(receiver!);
  } else if (request.act === "settle") {
    expect(result).toBe(true);
    const { jobs } = receiver!;
    jobs.splice(
      jobs.findIndex(({ number }) => number === request.number),
      1,
    );
    if (request.again) model.retry(receiver!, request.number, request.delay > 0);
  }
}

function leaveAll(model: Model<Receiver>, actor: number): void {
  for (const receiver of model.receivers.filter(each => each.actor === actor)) model.leave(receiver);
}

/** How far a send may have come: it drops the oldest message, counts that, and then adds its own. */
const SENDS: ((model: Model<Receiver>, isDelayed: boolean) => unknown)[] = [
  () => {},
  (model, isDelayed) => model.send(isDelayed),
  model => model.isDropping && model.drop(),
  model => model.isDropping && model.drop() && model.dropped--,
];

/** Applies the part of a send that explains the channel. The actor's own receivers were still there then. */
function sendOfDead(model: Model<Receiver>, actor: number, isDelayed: boolean, channel: Channel<unknown>): void {
  const { length, dropped, delayed } = channel;
  const fitting = SENDS.find(send => {
    const copy = Object.assign(new Model<Receiver>(model.options), structuredClone({ ...model }));
    send(copy, isDelayed);
    leaveAll(copy, actor);
    return copy.length === length && copy.dropped === dropped && copy.delayed.length === delayed;
  });
  fitting?.(model, isDelayed);
}

/**
 * Finds out whether a dead actor had finished its last request, and updates the model. If the actor took one of several messages,
 * returns the candidates; otherwise returns an empty list.
 */
function bury(model: Model<Receiver>, actor: number, request: Request, channel: Channel<unknown>): number[] {
  const last = request.act === "next" ? model.receivers.find(({ id }) => id === request.receiver) : undefined;
  const taken = last === undefined || last.leases ? [] : model.next(last);
  const done = request.act === "settle" && !request.again ? [request.number] : [];
  if (request.act === "send") sendOfDead(model, actor, request.delay > 0, channel);
  if (request.act === "settle" && channel.delayed > model.delayed.length) apply(model, actor, request, true);
  leaveAll(model, actor);
  const { length } = channel;
  if (model.fansOut || length === model.length) return [];
  expect(length).toBe(model.length - 1);
  const [one, ...others] = [...taken, ...done];
  if (others.length > 0) return [one!, ...others];
  model.remove(one!);
  return [];
}

const anyStep = fc.record<Step>({
  act: fc.constantFrom("send", "send", "send", "receive", "next", "next", "next", "settle", "leave"),
  who: fc.nat({ max: ACTORS - 1 }),
  which: fc.nat({ max: 20 }),
  flag: fc.boolean(),
  fate: fc.constantFrom<Fate[]>(...Array<Fate>(14).fill("lives"), "stops", "dies"),
  afterUs: fc.nat({ max: 400 }),
});

const anyOptions = fc.record<Required<ChannelOptions>>({
  capacity: fc.integer({ min: 1, max: 8 }),
  mode: fc.constantFrom("queue", "queue", "fanout"),
  overflow: fc.constantFrom("wait", "drop-oldest"),
});

test("a channel agrees with a naive model while its processes are killed and stopped at any step", async () => {
  const store = freshStore();
  const cast = new Cast();
  let runs = 0;
  let id = 0;
  const run = async (options: Required<ChannelOptions>, steps: readonly Step[]) => {
    const name = `jobs/${runs++}`;
    using channel = Channel.open<{ number: number }>(store, name, options);
    await cast.begin({ act: "open", store: store.name, name });
    const model = new Model<Receiver>(options);
    let unsure: number[] = [];
    for (const step of steps) {
      if (step.which === 7) {
        advanceClock(store, name, 2 * HOUR);
        model.tick();
        expect(channel.delayed).toBe(0);
      }
      const request = requestOf(model, step, id++);
      if (request === undefined) continue;
      if (step.fate === "dies") {
        await cast.kill(step.who, request, step.afterUs);
        unsure = bury(model, step.who, request, channel);
        if (unsure.length > 0) break;
      } else {
        const ask = step.fate === "stops" ? cast.stop(step.who, request, step.afterUs) : cast.ask(step.who, request);
        apply(model, step.who, request, await ask);
      }
      const seen = [channel.length, channel.receivers, channel.dropped, channel.delayed];
      expect(seen).toEqual([model.length, model.receivers.length, model.dropped, model.delayed.length]);
    }
    for (const receiver of [...model.receivers]) {
      await cast.ask(receiver.actor, { act: "leave", receiver: receiver.id });
      model.leave(receiver);
    }
    advanceClock(store, name, 2 * HOUR);
    channel.end();
    const left = (await Array.fromAsync(channel)).map(({ number }) => number);
    const expected = model.waiting.filter(number => left.includes(number) || !unsure.includes(number));
    expect(model.waiting.length - expected.length).toBe(unsure.length > 0 ? 1 : 0);
    expect(left.sort((a, b) => a - b)).toEqual(expected.sort((a, b) => a - b));
    Channel.destroy(store, name);
  };
  await fc.assert(fc.property(anyOptions, fc.array(anyStep, { minLength: 20, maxLength: 60 }), run), {
    numRuns: repetitions(scaled(4, 12)),
    endOnFailure: true,
  });
}, 120_000);

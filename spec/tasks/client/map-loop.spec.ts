/** A map treats its source as the plain loop does. */
import { afterAll, expect, mock, test } from "bun:test";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { Channel } from "../../../src/channel/index.ts";
import { hasOverflowed } from "../../support/overflow.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import { batches, linesIn, Model, paced, same, spread, step, work } from "../batch-jobs.ts";
import { testMaps } from "../map-checks.ts";
import { errorOf, onEachPool } from "../pool-kinds.ts";

const range = (length: number) => Array.from({ length }, (_, i) => i);

const folder = temporaryFolder("loop");
afterAll(() => folder[Symbol.dispose]());
const newFile = () => join(folder.path, crypto.randomUUID());

onEachPool((poolOf, kind) => {
  testMaps(poolOf, newFile, kind !== "a pool without workers");

  const stages = (count: number, source: AsyncIterable<unknown>): AsyncGenerator<unknown> =>
    count === 1 ? poolOf().mapIterable(same, source) : poolOf().mapIterable(same, stages(count - 1, source));

  // Only this kind has its timers on the loop's thread, and the generator on another.
  test.if(kind === "a pool")(
    "a generator's timeout excludes a pause that begins while the loop blocks the pool's thread",
    async () => {
      let count = 0;
      for await (const _ of poolOf().mapIterable(paced.with({ timeout: 1500 }), [60]))
        if (++count === 10) Bun.sleepSync(1600);
      expect(count).toBe(60);
    },
    60_000,
  );

  test("a generator task that yields and then ignores its timeout fails", async () => {
    const gate = newFile();
    const items = [{ value: 0, count: 20, log: newFile(), gate, isDeaf: true }];
    const values = poolOf().mapIterable(spread.with({ timeout: 1000 }), items);
    expect((await errorOf(Array.fromAsync(values))).message).toContain("longer than 1000 ms");
    writeFileSync(gate, "");
  }, 60_000);

  // It needs a process to kill, and takes several seconds, so one kind of pool runs it.
  test.if(kind === "a pool")(
    "a stuck item does not take with it a generator that waits for the loop",
    async () => {
      await using group = await Model.createGroup({ size: 1, concurrency: 2, idempotent: true });
      const items = [
        { value: 0, count: 600 },
        { value: 1, count: 0, log: newFile(), gate: newFile(), isDeaf: true },
      ];
      const failed: number[] = [];
      const onError = (error: { index: number }) => void failed.push(error.index);
      let count = 0;
      // The timeout, the grace period, and the timeout that the other calls get
      for await (const _ of poolOf().mapIterable(group.with({ timeout: 1500 }).call.repeat, items, { onError }))
        if (++count === 1) await Bun.sleep(4300);
      expect([count, failed]).toEqual([600, [1]]);
    },
    60_000,
  );

  test("takes its iterator at the call", async () => {
    const lines = createInterface({ input: Readable.from(["a\nb\n"]) });
    const results = stages(2, lines);
    await once(lines, "close");
    expect(await Array.fromAsync(results)).toEqual(["a", "b"]);
  });

  test("closes its source although the loop never starts", async () => {
    const [readable, close, stop] = [Readable.from([1]), mock(), new AbortController()];
    await stages(2, readable).return(undefined);
    expect(readable.destroyed).toBe(true);
    const source = { [Symbol.asyncIterator]: () => ({ next: mock(), return: close }) };
    poolOf().mapIterable(same, source, { signal: stop.signal });
    stop.abort();
    expect(close).toHaveBeenCalledTimes(1);
  });

  test.each([1, 2])("leaves a socket open for the results of %d stages", async count => {
    await using server = createServer({ allowHalfOpen: true }).listen(0, "127.0.0.1");
    await once(server, "listening");
    const accepted = once(server, "connection");
    const client = connect((server.address() as AddressInfo).port, "127.0.0.1").end("hello");
    const [socket] = (await accepted) as [Socket];
    for await (const bytes of stages(count, socket)) {
      await until(() => socket.readableEnded);
      await new Promise(resolve => socket.write(bytes as Uint8Array, resolve));
    }
    socket.end();
    expect(await text(client)).toBe("hello");
  });

  test.each([1, 2])("acknowledges a message when the loop has its result, after %d stages", async count => {
    using channel = Channel.open<number>(poolOf().store, `acknowledged ${count}`);
    for (const value of range(20)) await channel.send(value);
    await channel.end();
    for await (const value of stages(count, channel)) {
      await until(() => channel.info().running > 0);
      if (value === 2) break;
    }
    expect(await Array.fromAsync(stages(count, channel))).toEqual(range(20).slice(3));
    expect(channel.info()).toMatchObject({ ready: 0, running: 0, receivers: 0 });
  });

  test("fills batches that exceed a channel's capacity, also with two readers", async () => {
    using channel = Channel.open<number>(poolOf().store, "small", { capacity: 4 });
    const readers = range(2).map(() => Array.fromAsync(poolOf().mapIterable(same, channel as never, { batch: 7 })));
    for (const value of range(24)) await channel.send(value);
    await channel.end();
    const all = (await Promise.all(readers)) as number[][][];
    for (const own of all) expect(own.slice(0, -1).every(({ length }) => length === 7)).toBe(true);
    expect(all.flat(2).sort((a, b) => a - b)).toEqual(range(24));
  });

  test("leaves an unfinished batch in a channel that is full of unacknowledged messages", async () => {
    using channel = Channel.open<{ value: number }>(poolOf().store, "full", { capacity: 6 });
    for (const value of range(6)) await channel.send({ value });
    for await (const _ of poolOf().mapIterable(work, channel as never, { batch: 4 })) break;
    await channel.end();
    expect(await Array.fromAsync(channel)).toEqual([{ value: 4 }, { value: 5 }]);
  });

  test("ends with the error of onError, and does not wait for it after a signal", async () => {
    const items = [{ value: 0 }, { value: 1, fails: true }];
    const own = new Error("mine");
    expect(await errorOf(poolOf().map(step, items, { onError: () => Promise.reject(own) }))).toBe(own);
    const stop = new AbortController();
    const onError = () => new Promise(() => stop.abort(own));
    expect(await errorOf(poolOf().map(step, items, { onError, signal: stop.signal }))).toMatchObject({ cause: own });
  });

  test("streams ten times the store from generators into batches", async () => {
    const pool = poolOf();
    await using model = await Model.create();
    const parts = pool.mapIterable(batches, [200, 200, 240], { args: [2 ** 18], refs: true });
    const lasts = await Array.fromAsync(pool.mapIterable(model.lastBytes, parts, { batch: 4 }));
    expect(lasts.flat()).toEqual([200, 200, 240].flatMap(range));
    expect(hasOverflowed(pool.store)).toBe(false);
    await until(() => [...pool.store.objects()].every(one => one.state !== "sealed" || one.bytes < 2 ** 18));
  }, 60_000);

  test("holds back an endless generator behind a slow one, and cancels it when the loop is left", async () => {
    await using model = await Model.create({ concurrency: 2 });
    const [log, gate] = [newFile(), newFile()];
    const results = poolOf().mapIterable(model.counted, [
      { value: 0, log: newFile(), gate },
      { value: 1, log },
    ]);
    const first = results.next();
    await until(() => linesIn(log).length > 512);
    writeFileSync(gate, "");
    await first;
    await results.return();
    await Promise.all([model.place(), model.place()]);
    expect(linesIn(log).length).toBeLessThan(600);
  }, 60_000);
});

/** What arrives is the value as it was at the call. */
import { describe, expect, spyOn, test } from "bun:test";
import { Channel } from "../../src/channel/index.ts";
import { EncodeError, type Store } from "../../src/index.ts";
import { cleanUpAfterEach, freshStore, sameStore } from "../store/fresh.ts";

cleanUpAfterEach();

interface Message {
  id: number;
  lines: string[];
  bytes: Uint8Array;
}

const messageOf = (id: number, bytes: number, text = 4): Message => ({
  id,
  lines: ["x".repeat(text)],
  bytes: Buffer.alloc(bytes, id),
});

function spoil(message: Message): void {
  message.id = 0;
  message.lines.length = 0;
  message.bytes.fill(0);
}

const messageObjects = (store: Store) =>
  [...store.objects()].filter(({ state, structure }) => state === "sealed" && structure === undefined);

describe.each([
  ["small", 10, 4],
  ["medium", 10_000, 4],
  ["with a large array", 400_000, 4],
  ["with a long string", 10, 100_000],
])("messages that are %s", (_, bytes, text) => {
  const messages = (count: number) => Array.from({ length: count }, (_, i) => messageOf(i + 1, bytes, text));

  test.each([
    ["channel", { capacity: 2 }, "16MiB"],
    ["store", {}, "1MiB"],
  ])("are snapshotted by send and sendMany in a full %s", async (_, options, capacity) => {
    using channel = Channel.open<Message>(freshStore({ capacity }), "jobs", options);
    const given = messages(24);
    const [first, second] = [given.slice(0, 10), given.slice(10, 20)];
    const sends = [channel.sendMany(first), channel.sendMany(second), ...given.slice(20).map(one => channel.send(one))];
    first.length = second.length = 0;
    given.forEach(spoil);
    void channel.end();
    const expected = messages(24);
    for await (const message of channel) expect(message).toEqual(expected.shift()!);
    await Promise.all(sends);
    expect(expected).toEqual([]);
  });

  test.each(["fanout", "queue"] as const)("are retried as they were sent, in a %s", async mode => {
    const store = freshStore();
    using channel = Channel.open<Message>(store, "jobs", { mode });
    const attempts: [number, boolean][] = [];
    const expected = messages(2);
    const work = (message: Message, job: { attempts: number }) => {
      attempts.push([job.attempts, expected.some(one => Bun.deepEquals(one, message))]);
      spoil(message);
      if (job.attempts < 3) throw new Error("try again");
    };
    const loop = channel.each(work, { onError() {} });
    await channel.sendMany(messages(2));
    await channel.end();
    await loop;
    expect(attempts.sort()).toEqual([1, 1, 2, 2, 3, 3].map(attempt => [attempt, true]));
    expect(messageObjects(store)).toEqual([]);
  });
});

test("a waiting sendMany sends the messages before one that cannot be encoded, and then rejects", async () => {
  using channel = Channel.open(freshStore(), "jobs", { capacity: 1 });
  const values = [messageOf(1, 40_000), messageOf(2, 40_000), 3, { lock: new WeakMap() }, 5];
  const failure = channel.sendMany(values).catch(error => error);
  values.length = 0;
  void channel.end();
  expect(await Array.fromAsync(channel)).toEqual([messageOf(1, 40_000), messageOf(2, 40_000), 3]);
  expect(await failure).toBeInstanceOf(EncodeError);
  expect(await failure).toMatchObject({ path: "$[3].lock" });
});

test("a large fanout message stays until its last receiver is done or has left its loop", async () => {
  const store = freshStore();
  using channel = Channel.open<Message>(store, "news", { mode: "fanout" });
  using other = Channel.open<Message>(sameStore(store), "news");
  const [first, second] = [channel.leased(), other.leased()];
  await channel.send(messageOf(1, 10, 100_000));
  (await second.next()).value!.retry();
  (await first.next()).value!.done();
  expect((await second.next()).value!.value).toEqual(messageOf(1, 10, 100_000));
  await second.return!();
  expect(messageObjects(store)).toEqual([]);
});

test("a fanout receiver retries a large message as it was sent while the object table is full", async () => {
  const store = freshStore({ maxObjects: 64, fullTimeout: 0 });
  using channel = Channel.open<Message>(store, "news", { mode: "fanout" });
  await using jobs = channel.leased();
  await channel.send(messageOf(1, 400_000));
  expect(() => {
    for (;;) store.put(0, { pin: true });
  }).toThrow("table");
  for (let attempt = 1; attempt <= 3; attempt++) {
    const job = (await jobs.next()).value!;
    expect(job.value).toEqual(messageOf(1, 400_000));
    spoil(job.value);
    job.retry();
  }
});

test("the warning about a failed attempt shows the error's cause, errors and properties", async () => {
  using warn = spyOn(process, "emitWarning").mockImplementation(() => {});
  using channel = Channel.open(freshStore(), "jobs");
  await channel.send(1);
  await channel.end();
  const error = Object.assign(new AggregateError([new Error("inner")], "outer", { cause: "reason" }), { status: 404 });
  await channel.each((_, job) => {
    if (job.attempts === 1) throw error;
  });
  for (const part of ["outer", "inner", "reason", "404"]) expect(warn.mock.calls[0]![0]).toContain(part);
});

import { expect, test } from "bun:test";
import { Channel, listChannels } from "../../src/channel/index.ts";
import { Counter } from "../../src/sync/index.ts";
import { failEmails } from "../channel/failed-emails.ts";
import { cleanUpAfterEach, freshStore } from "../store/fresh.ts";
import { output, run } from "./plasmid.ts";

cleanUpAfterEach();

const parsed = (text: string) =>
  text
    .trimEnd()
    .split("\n")
    .map(line => JSON.parse(line));

test("channels lists channels and shows their messages, with control characters escaped", async () => {
  const store = freshStore();
  const cyclic: unknown[] = [];
  cyclic.push(cyclic);
  await failEmails(store, [{ to: "\u001b[2J" }, cyclic], new Error("bad\n\u001b[2J"));
  using other = Channel.open(store, "x\u001b[2J");
  await other.send(1);
  await other.send(2, { delay: "1h" });
  const at = ["--store", store.name];
  const [list, listJson, letters, lettersJson, delayed] = await Promise.all([
    output(["channels", store.name]),
    output(["channels", ...at, "--json"]),
    output(["channels", store.name, "failed", "--limit", "1"]),
    output(["channels", "failed", ...at, "--json"]),
    output(["channels", other.name, ...at, "--state", "delayed", "--json"]),
  ]);
  expect(list).toMatch(/^ +READY +DELAYED +RUNNING +DROPPED +RECEIVERS +OLDEST {2}NAME\n( +0){5} +- {2}emails\n/);
  expect(list).toMatch(/ 2( +0){4} +\d+ s {2}failed {2}\(2 dead letters\)\n/);
  expect(list + letters).not.toContain("\u001b");
  expect(parsed(listJson)).toMatchObject([
    { name: "emails", oldestMs: null },
    { name: "failed", ready: 2, deadLetters: 2 },
    { name: other.name, ready: 1, delayed: 1 },
  ]);
  expect(letters).toEndWith("from emails after 1 attempt: Error: bad\\u000a\\u001b[2J\n… and 1 more: use --offset 1\n");
  expect(parsed(lettersJson)).toMatchObject([
    { state: "ready", value: { to: "\u001b[2J" }, failure: { source: "emails", attempts: 1 } },
    { valueError: expect.stringContaining("itself") },
  ]);
  expect(parsed(delayed)).toMatchObject([{ state: "delayed", value: 2, failure: null }]);
  expect(listChannels(store).map(({ ready }) => ready)).toEqual([0, 2, 1]);
});

test("the channels command requeues and purges, and rejects unknown channels and inapplicable options", async () => {
  const store = freshStore();
  await failEmails(store, [1, 2], new Error("bad"));
  using failed = Channel.open(store, "failed");
  await failed.send("not a dead letter");
  const channels = (...args: string[]) => run(["channels", store.name, ...args]);
  const refused = await Promise.all([
    channels("fialed", "--purge"),
    channels("failed", "--requeue", "--to", "emials"),
    channels("failed", "--purge", "--state", "delayed"),
    channels("--purge"),
  ]);
  expect(refused.map(({ code }) => code)).toEqual([1, 1, 2, 2]);
  expect(await channels("failed", "--requeue")).toEqual({
    code: 1,
    out: "requeued 2 messages, 1 left\n",
    err: expect.stringContaining("--to"),
  });
  expect((await channels("emails", "--purge", "--json")).out).toBe('{"name":"emails","purged":2,"running":0}\n');
  expect(listChannels(store)).toMatchObject([
    { name: "emails", ready: 0 },
    { name: "failed", ready: 1 },
  ]);
});

test("get reads a counter or channel by its name, its label in ls, or its ref", async () => {
  const store = freshStore();
  new Counter(store, "served").add(2n ** 62n + 1n);
  new Counter(store, "both").add(-5);
  store.put("object", { name: "both", pin: true });
  Channel.open(store, "jobs").close();
  const { ref } = store.objects().find(({ structure }) => structure?.name === "both")!;
  const texts = ["served", "both", "counter both", ref, "jobs"];
  const read = await Promise.all(texts.map(text => output(["get", text, "--store", store.name])));
  expect(read).toEqual(["4611686018427387905\n", "object", "-5\n", "-5\n", expect.stringContaining('"ready":0')]);
});

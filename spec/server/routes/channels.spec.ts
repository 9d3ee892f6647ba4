import { expect, test } from "bun:test";
import { Channel, listChannels } from "../../../src/channel/index.ts";
import { Store } from "../../../src/index.ts";
import { ROUTES } from "../../../src/server/server.ts";
import { Counter } from "../../../src/sync/index.ts";
import { failEmails } from "../../channel/failed-emails.ts";
import { TestServer } from "../client.ts";

async function ask(server: TestServer, path: string, method = "GET") {
  const response = await server.fetch(`/v1/stores/main/${path}`, { method });
  // biome-ignore lint/suspicious/noExplicitAny: the test knows the type
  return { status: response.status, ...((await response.json()) as any) };
}

test("channels are listed and their messages previewed, without consuming or holding them", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  await failEmails(store, [{ to: "a" }, { to: "b" }], new RangeError("bad"));
  using frames = Channel.open(store, "a/b");
  await frames.send(new Float32Array(500_000), { delay: "1h" });
  expect((await ask(server, "channels")).channels).toMatchObject([
    { name: "a/b", delayed: 1 },
    { name: "emails", ready: 0 },
    { name: "failed", ready: 2, deadLetters: 2 },
  ]);
  const { channel, messages } = await ask(server, "channels/failed?offset=1");
  expect(channel.ready).toBe(2);
  expect(messages).toMatchObject([
    {
      failure: { source: "emails", attempts: 1, error: "RangeError: bad" },
      value: { root: { parts: [{ text: "b" }] } },
    },
  ]);
  expect((await ask(server, "channels/a%2Fb?state=delayed")).messages).toMatchObject([{ value: { kind: "array" } }]);
  const large = store.objects().find(({ bytes }) => bytes >= 2_000_000)!;
  expect(large).toMatchObject({ leases: 0 });
  expect((await ask(server, `preview?name=${large.ref}`)).value.kind).toBe("array");
  const { ref } = store
    .objects()
    .find(({ structure }) => structure?.kind === "channel" && structure.name === "failed")!;
  expect((await ask(server, `preview?name=${ref}`)).value).toMatchObject({ kind: "channel", ready: 2 });
  for (const query of ["state=dead", "limit=101", "offset=-1"])
    expect((await ask(server, `channels/failed?${query}`)).status).toBe(400);
});

test("dead letters are requeued and channels purged with a write token, and no channel is created", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  await failEmails(store, [1, 2, 3], new Error("bad"));
  const changes = ROUTES.filter(({ path, method }) => path.includes("/channels") && method !== "GET");
  expect(changes.map(({ access }) => access)).toEqual(["write", "write"]);
  expect((await ask(server, "channels/fialed")).status).toBe(404);
  for (const path of ["fialed/purge", "failed/requeue?to=emials"])
    expect((await ask(server, `channels/${path}`, "POST")).status).toBe(404);
  expect((await ask(server, "channels/failed/purge?state=delayed", "POST")).status).toBe(400);
  expect(await ask(server, "channels/failed/requeue?limit=2", "POST")).toEqual({ status: 200, requeued: 2, left: 1 });
  expect(await ask(server, "channels/failed/purge", "POST")).toEqual({ status: 200, purged: 1 });
  expect(listChannels(store).map(({ name, ready }) => [name, ready])).toEqual([
    ["emails", 2],
    ["failed", 0],
  ]);
});

test("counters are listed and previewed with their exact values", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  for (const name of ["served", "errors", "sent"]) new Counter(store, name).add(2n ** 62n + 1n);
  const { counters } = await ask(server, "counters?prefix=se&sort=name");
  expect(counters).toMatchObject([{ name: "sent", value: "4611686018427387905" }, { name: "served" }]);
  expect((await ask(server, `preview?name=${counters[0].ref}`)).value).toEqual({
    kind: "counter",
    value: "4611686018427387905",
  });
});

import { expect, test } from "bun:test";
import { join } from "node:path";
import { Channel } from "../../src/channel/index.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";
import { type Body, startProcess } from "../store/process.ts";
import { pauseOutsideLock } from "../support/pause.ts";

cleanUpAfterEach();

const MODULE = join(import.meta.dir, "..", "..", "src", "channel", "index.ts");

const send: Body<[string, string, string]> = async ({ plasmid, say }, module, name, directory) => {
  const { Channel } = (await import(module)) as typeof import("../../src/channel/index.ts");
  const sent = Channel.open(plasmid.Store.open(name, { directory }), "jobs").send("theirs");
  say("waiting");
  await sent;
};

test.each(["stopped", "killed"])("a sender gets the room of an empty channel if the one ahead is %s", async how => {
  const store = freshStore();
  using channel = Channel.open<string>(store, "jobs", { capacity: 1 });
  await channel.send("first");
  const ahead = startProcess(send, MODULE, store.name, directory);
  await ahead.line();
  const sent = channel.send("ours");
  pauseOutsideLock(ahead.pid, store);
  await using messages = channel[Symbol.asyncIterator]();
  expect((await messages.next()).value).toBe("first");
  if (how === "killed") await ahead.kill();
  await sent;
  expect((await messages.next()).value).toBe("ours");
});

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { RedisClient } from "bun";
import type { Directory } from "../../../src/cluster/directory/directory.ts";
import { type DirectoryServer, startDirectory, withoutDirectory } from "../../support/directory.ts";
import { scaled } from "../../support/long.ts";
import { until } from "../../support/until.ts";
import { prefixOf } from "../renewals.ts";
import { join, PATIENT_MS } from "./join.ts";

const MEMBERS = scaled(60, 200);

describe.skipIf(withoutDirectory)(`the load of ${MEMBERS} members`, () => {
  let server: DirectoryServer;
  let client: RedisClient;
  const members: Directory[] = [];
  const untilListed = (count: number) => until(() => members.every(member => member.nodes().length === count));

  beforeAll(async () => {
    server = await startDirectory();
    client = new RedisClient(server.url);
    for (let i = 0; i < MEMBERS; i++) members.push(await join(server.url, { timeoutMs: PATIENT_MS }));
    await members[0]!.publish("name", "ref");
    await untilListed(MEMBERS);
    await untilRenewed();
  }, 60_000);
  afterAll(async () => {
    await Promise.all(members.map(member => member.close()));
    client.close();
    await server[Symbol.asyncDispose]();
  });

  async function untilRenewed(): Promise<void> {
    const start = performance.now();
    await until(() => members.every(member => member.isListedSince(start)));
  }

  /** What Redis counts during `work`. Each renewal reads the TTL of one key, and so does each script. */
  async function costOf(work: () => Promise<unknown>) {
    await client.send("CONFIG", ["RESETSTAT"]);
    await work();
    const info: string = await client.send("INFO", ["everything"]);
    const count = (label: string) => Number(new RegExp(`${label}(\\d+)`).exec(info)?.[1] ?? 0);
    const bytes = count("total_net_input_bytes:") + count("total_net_output_bytes:");
    return { commands: count("total_commands_processed:"), bytes, calls: count("cmdstat_pttl:calls=") };
  }

  test("an idle renewal is three commands and a few hundred bytes", async () => {
    const { commands, bytes, calls } = await costOf(untilRenewed);
    expect(commands / calls).toBeLessThan(3.5);
    expect(bytes / calls).toBeLessThan(600);
  });

  test("names and copies cost a few commands each", async () => {
    const [a, b] = members as [Directory, Directory];
    const rounds = 100;
    const { commands } = await costOf(async () => {
      for (let i = 0; i < rounds; i++) {
        a.addCopies([`${i}`]);
        await a.publish(`${i}`, "ref");
        await Promise.all([b.lookUp(`${i}`), b.lookUp("missing"), b.holders(`${i}`)]);
      }
    });
    // Five calls per round. One scan of the members would take more than all of them together.
    expect(commands / rounds).toBeLessThan(100);
  });

  test("a node that joins and leaves costs each member a few commands", async () => {
    const { commands, calls } = await costOf(async () => {
      const guest = await join(server.url);
      await untilListed(MEMBERS + 1);
      await guest.close();
      await untilListed(MEMBERS);
    });
    expect((commands - 3 * calls) / MEMBERS).toBeLessThan(25);
  });

  test("a member that has missed more changes than the directory keeps reads the whole list", async () => {
    const guest = await join(server.url, { timeoutMs: PATIENT_MS });
    await untilListed(MEMBERS + 1);
    await guest.close();
    const skip = `local head = cjson.decode(redis.call('HGET', KEYS[1], 'head')) head.changes = head.changes + 2000
      redis.call('HSET', KEYS[1], 'head', cjson.encode(head))`;
    await client.send("EVAL", [skip, "1", `${prefixOf("tests")}cluster`]);
    await untilListed(MEMBERS);
  });
});

import { describe, expect, test } from "bun:test";
import { KEY_SPARE_MS, SUSPECT_MS } from "../../../src/cluster/timeouts.ts";
import { startDirectory, withoutDirectory } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import { prefixOf } from "../renewals.ts";
import {
  join,
  joinAndWatch,
  joinFromProcess,
  PATIENT_MS,
  RENEWAL_MS,
  renewalsUntil,
  someNode,
  TIMEOUT_MS,
} from "./join.ts";

/** After a node's second chance, one renewal each may be needed to suspect it, to expel it and to hear of that. */
const DEATH_MARGIN_MS = SUSPECT_MS + 3 * RENEWAL_MS;

describe.skipIf(withoutDirectory).concurrent("the node timeout", () => {
  test("a pause that begins just before a renewal may last almost as long", async () => {
    await using server = await startDirectory();
    await using a = await joinAndWatch(server.url);
    using paused = await joinFromProcess(server, `await directory.publish("name", "ref");`);
    const heartbeat = `${prefixOf("tests")}lease:${paused.node.id}`;
    const silenceMs = async () => KEY_SPARE_MS + TIMEOUT_MS - ((await server.command("PTTL", heartbeat)) as number);
    // By now the other node has been connected for long enough to expel it.
    await until(() => performance.now() - a.steadySince > TIMEOUT_MS);
    await until(async () => (await silenceMs()) > 0.8 * RENEWAL_MS);
    paused.child.kill("SIGSTOP");
    await Bun.sleep(TIMEOUT_MS - 300);
    const found = a.lookUp("name");
    paused.child.kill("SIGCONT");
    expect(await found).toBe("ref");
    await Bun.sleep(SUSPECT_MS + 2 * RENEWAL_MS);
    expect(a.events).toEqual(["joined a node"]);
  });

  test("each node has its own, and many deaths at once are noticed as soon as one", async () => {
    await using server = await startDirectory();
    await using a = await joinAndWatch(server.url, { timeoutMs: PATIENT_MS });
    using patient = await joinFromProcess(server, "", PATIENT_MS);
    const others = JSON.stringify(Array.from({ length: 8 }, () => someNode()));
    const options = `url: ${JSON.stringify(server.url)}, cluster: "tests", timeoutMs: ${TIMEOUT_MS}`;
    using hasty = await joinFromProcess(
      server,
      `for (const node of ${others}) await Directory.connect({ ${options}, node });`,
    );
    await until(() => a.nodes().length === 11);
    expect([a.timeoutOf(patient.node.id), a.timeoutOf(hasty.node.id)]).toEqual([PATIENT_MS, TIMEOUT_MS]);
    for (const { child } of [patient, hasty]) child.kill("SIGKILL");
    const renewals = await renewalsUntil(server, a.nodes()[0]!, () => a.nodes().length === 2);
    expect(renewals).toBeLessThanOrEqual(Math.ceil((TIMEOUT_MS + DEATH_MARGIN_MS) / RENEWAL_MS));
    expect(a.nodes()[1]!.id).toBe(patient.node.id);
    expect(a.events.filter(event => event === "died a node")).toHaveLength(9);
  });

  test("a node that keeps losing its connection does not keep the others from noticing a death", async () => {
    await using server = await startDirectory();
    await using a = await joinAndWatch(server.url, { timeoutMs: PATIENT_MS });
    await server.command("ACL", "SETUSER", "flapping", "on", ">secret", "~*", "&*", "+@all");
    await using _flapping = await join(server.url.replace("//", "//flapping:secret@localhost"), {
      timeoutMs: PATIENT_MS,
    });
    using dead = await joinFromProcess(server);
    dead.child.kill("SIGKILL");
    await until(async () => {
      await server.command("CLIENT", "KILL", "USER", "flapping");
      return a.events.includes("died a node");
    });
  });

  for (const data of ["with", "without"]) {
    test(`after a restart of Redis ${data} its data, a paused node keeps its place and its names, and a dead one does not`, async () => {
      await using server = await startDirectory();
      await using a = await joinAndWatch(server.url);
      using paused = await joinFromProcess(server, `await directory.publish("name", "ref");`, PATIENT_MS);
      using dead = await joinFromProcess(server);
      await until(() => a.nodes().length === 3);
      paused.child.kill("SIGSTOP");
      dead.child.kill("SIGKILL");
      if (data === "with") await server.command("SAVE");
      await server.kill();
      await server.start();
      const start = performance.now();
      await until(() => a.isAvailable && a.node(dead.node.id) === undefined);
      expect(performance.now() - start).toBeGreaterThan(TIMEOUT_MS);
      const taken = a.publish("name", "other").catch(error => error.code);
      await Bun.sleep(200);
      paused.child.kill("SIGCONT");
      expect(await taken).toBe("ERR_PLASMID_NAME_TAKEN");
      expect(a.events).toEqual(["joined a node", "joined a node", "died a node"]);
    });
  }

  test("it also applies to a user without PTTL", async () => {
    await using server = await startDirectory();
    await server.command("ACL", "SETUSER", "default", "-pttl");
    await using a = await joinAndWatch(server.url, { timeoutMs: PATIENT_MS });
    using dead = await joinFromProcess(server, "", 1000);
    dead.child.kill("SIGKILL");
    await until(() => a.events.length === 2);
    expect(a.events).toEqual(["joined a node", "died a node"]);
  });

  test("every key has a TTL, so nothing stays when all nodes have died", async () => {
    await using server = await startDirectory();
    const a = await join(server.url);
    await a.publish("name", "old");
    const code = `await directory.publish("name", "new", { replace: true }); directory.addCopies(["1"]);`;
    using dead = await joinFromProcess(server, code);
    await until(async () => (await a.holders("1")).length === 1);
    await a.close({ restartGraceMs: TIMEOUT_MS });
    dead.child.kill("SIGKILL");
    await dead.child.exited;
    const lives =
      "local all = {} for i, key in ipairs(redis.call('KEYS', '*')) do all[i] = redis.call('PTTL', key) end return all";
    const ttls = (await server.command("EVAL", lives, "0")) as number[];
    expect(ttls.length).toBeGreaterThan(5);
    for (const ttl of ttls) expect(ttl).toBeWithin(0, TIMEOUT_MS + KEY_SPARE_MS + 1);
  });

  test("a dead node's names and copies are deleted while others live on", async () => {
    await using server = await startDirectory();
    await using a = await joinAndWatch(server.url);
    using dead = await joinFromProcess(server, `await directory.publish("name", "ref"); directory.addCopies(["1"]);`);
    await until(async () => (await a.holders("1")).length === 1);
    dead.child.kill("SIGKILL");
    await until(() => a.events.includes("died a node"));
    const fields = (await server.command("HKEYS", `${prefixOf("tests")}cluster`)) as string[];
    expect(fields.filter(field => /^(name|copy):/.test(field) || field.includes(dead.node.id))).toEqual([]);
    expect(await server.command("KEYS", `*${dead.node.id}`)).toEqual([]);
  });
});

import { afterEach, expect, test } from "bun:test";
import { Store } from "../../../src/index.ts";
import { collected } from "../../store/fresh.ts";
import { type Body, endProcesses, startProcess } from "../../store/process.ts";
import { scaled } from "../../support/long.ts";
import { ServeProcess, TestFolder } from "../serve.ts";

/** The number of kills. `verify:soak` sets 200. */
const KILLS = Number(process.env.PLASMID_SERVER_KILLS ?? scaled(3, 10));
const NAMES = 200;
/** The values need more capacity than this, so the server spills all the time. */
const ARGS = ["--capacity", "24MiB", "--spill-from", "50%", "--spill-to", "30%"];

afterEach(endProcesses);

interface Report {
  puts: number;
  reads: number;
  wrong: number;
}

/** A program that replaces and checks values. Each value repeats a single byte, which also determines its length. */
const program: Body<[string, number, number]> = async ({ plasmid, say, hear }, directory, names, seed) => {
  const store = plasmid.Store.open("main", { directory, mustExist: true });
  const report = { puts: 0, reads: 0, wrong: 0 };
  let state = seed;
  const random = (below: number) => {
    state = (state * 1_103_515_245 + 12_345) % 2 ** 31;
    return (state >>> 8) % below;
  };
  let steps = 0;
  let stopped = false;
  hear().then(() => {
    stopped = true;
  });
  say("started");
  while (!stopped) {
    const name = `value/${random(names)}`;
    const byte = random(256);
    if (random(4) === 0) {
      store.put(new Uint8Array(1000 + byte * 1000).fill(byte), { name, replace: true, pin: "name" });
      report.puts++;
    } else if (store.contains(name)) {
      // Another program may replace the value in the meantime.
      const lease = (() => {
        try {
          return store.lease<Uint8Array>(name);
        } catch (error) {
          if (error instanceof plasmid.ObjectNotFoundError || error instanceof plasmid.FreedError) return undefined;
          throw error;
        }
      })();
      lease?.use(value => {
        const first = value[0]!;
        if (value.length !== 1000 + first * 1000 || !Buffer.alloc(value.length, first).equals(value)) report.wrong++;
        report.reads++;
      });
    }
    // The server needs a processor core, too.
    if (++steps % 8 === 0) await new Promise(resolve => setTimeout(resolve, 1));
  }
  store.close();
  say(report);
};

/** Reads the values of the programs over HTTP and puts others until `killed` is aborted. Calls `answered` after each response. */
async function load(server: ServeProcess, killed: AbortSignal, answered: () => void): Promise<void> {
  for (let i = 0; ; i++) {
    const byte = i % 256;
    const put = { method: "PUT", body: new Uint8Array(1000 + byte * 1000).fill(byte) };
    try {
      const response = await (i % 3 === 0
        ? server.fetch(`/v1/stores/main/objects/http%2F${i % NAMES}?replace`, put)
        : server.fetch(`/v1/stores/main/objects/value%2F${i % NAMES}`));
      const value = new Uint8Array(await response.arrayBuffer());
      if (i % 3 !== 0 && response.status === 200) {
        expect({ value: value.length, isIntact: Buffer.alloc(value.length, value[0]).equals(value) }).toEqual({
          value: 1000 + value[0]! * 1000,
          isIntact: true,
        });
      } else expect(i % 3 === 0 ? [200, 201] : [404]).toContain(response.status);
    } catch (error) {
      // The connection ends with the server.
      if (killed.aborted) return;
      throw error;
    }
    answered();
  }
}

test(
  `a server that is killed ${KILLS} times under load harms no program and leaks nothing`,
  async () => {
    using folder = new TestFolder();
    using spill = new TestFolder();
    await using first = await ServeProcess.start(folder.path, [...ARGS, "--spill", spill.path]);
    using store = Store.open("main", { directory: folder.path });
    const programs = [1, 2].map(seed => startProcess(program, folder.path, NAMES, seed));
    for (const each of programs) expect(await each.line()).toBe("started");
    let server = first;
    for (let kill = 1; kill <= KILLS; kill++) {
      const due = Promise.withResolvers<void>();
      let answers = 0;
      const answered = () => {
        // Each kill comes at a different request.
        if (++answers === 20 + ((kill * 7) % 50)) due.resolve();
      };
      const killed = new AbortController();
      const clients = [load(server, killed.signal, answered), load(server, killed.signal, answered)];
      await Promise.race([due.promise, ...clients]);
      killed.abort();
      server.child.kill("SIGKILL");
      await Promise.all([server.child.exited, ...clients]);
      server = await ServeProcess.start(folder.path, ARGS);
      expect(server.log).toContain(" ready ");
    }
    await using last = server;
    for (const each of programs) each.send("stop");
    for (const each of programs) {
      const report = await each.json<Report>();
      expect(report.wrong).toBe(0);
      expect(Math.min(report.puts, report.reads)).toBeGreaterThan(KILLS);
    }
    // The programs have closed the store.
    await endProcesses();
    store.check();
    for (const { name } of [...store.objects()]) if (name !== undefined) store.free(name);
    // The last server reaps the programs.
    expect(await collected(() => store.stats().clients === 2, 300)).toBe(true);
    expect(await collected(() => store.usage().every(({ kind }) => kind === "cache"), 300)).toBe(true);
    expect(last.child.exitCode).toBe(null);
    store.put(new Uint8Array(store.stats().capacity * 0.9));
    expect(store.stats().reapedTotal).toBeGreaterThanOrEqual(KILLS);
  },
  60_000 + KILLS * 5000,
);

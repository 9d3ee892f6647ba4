import { describe, expect, test } from "bun:test";
import { readdirSync, readFileSync, rmSync } from "node:fs";
import { constants } from "node:os";
import { join } from "node:path";
import type { Subprocess } from "bun";
import { Store } from "../../src/index.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "../store/fresh.ts";
import { outputOf } from "../support/child-output.ts";
import { temporaryFolder } from "../support/program.ts";
import { COMMAND, run, start } from "./plasmid.ts";

cleanUpAfterEach();

const MIB = 2 ** 20;

/** Writes the first part of a program's input. A pipe accepts all of it only when the program reads. */
async function feed(child: Subprocess<"pipe">, bytes: Uint8Array): Promise<void> {
  await child.stdin.write(bytes);
  await child.stdin.flush();
}

/** Ends the program, and expects that a shell can see the signal. */
async function end(child: Subprocess, signal: NodeJS.Signals): Promise<void> {
  child.kill(signal);
  // This has an effect only if the program was stopped.
  child.kill("SIGCONT");
  expect([await child.exited, child.signalCode]).toEqual([128 + constants.signals[signal], signal]);
}

/** Returns the fields of /proc/PID/stat after the name: [2] is the process group, [11] the user time in ticks. */
function statOf(pid: number): string[] {
  return readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]!.split(" ");
}

/** Returns the states and names of a store's objects. */
function contentOf(store: Store): (string | undefined)[][] {
  return [...store.objects()].map(({ state, name }) => [state, name]);
}

/** Starts a program that writes `file` into an empty folder, and stops it before it has finished. */
async function stoppedWhileWriting(folder: string, args: readonly string[]): Promise<Subprocess> {
  for (;;) {
    const child = start([...args, join(folder, "file")]);
    while (readdirSync(folder).length === 0) await Bun.sleep(1);
    child.kill("SIGSTOP");
    if (!readdirSync(folder).includes("file")) return child;
    // The program finished before the signal arrived.
    child.kill("SIGKILL");
    await child.exited;
    rmSync(join(folder, "file"));
  }
}

describe.each(["SIGINT", "SIGTERM"] as const)("%s leaves nothing behind when it interrupts", signal => {
  test.each([[], ["--text"], ["--pin", "--replace"]])(
    "put from a pipe with the options %j",
    async (...options) => {
      const store = freshStore();
      const child = start(["put", "half", "-", "--store", store.name, ...options]);
      await feed(child, new Uint8Array(2 * MIB));
      await end(child, signal);
      expect(contentOf(store)).toEqual([]);
      expect(store.stats().clients).toBe(1);
    },
    60_000,
  );

  test("put with a store that it has created", async () => {
    const name = freshName();
    const child = start(["put", "half", "--create", "--store", name]);
    await feed(child, new Uint8Array(2 * MIB));
    expect(Store.list({ directory })).toContain(name);
    await end(child, signal);
    expect(Store.list({ directory })).not.toContain(name);
  }, 60_000);

  test("load during a large object", async () => {
    using folder = temporaryFolder("interrupt");
    const [from, to] = [freshStore(), freshStore()];
    from.put("first", { name: "first", pin: true });
    from.put(new Uint8Array(8 * MIB), { name: "large", pin: true });
    const file = join(folder.path, "saved");
    expect((await run(["save", from.name, file])).code).toBe(0);
    const child = start(["load", "-", to.name]);
    await feed(child, readFileSync(file).subarray(0, 4 * MIB));
    expect(contentOf(to)).toContainEqual(["created", "large"]);
    await end(child, signal);
    // The space of a dead process's draft is freed as soon as another object needs it.
    expect(contentOf(to).filter(([state]) => state !== "gone")).toEqual([]);
    to.put(new Uint8Array(14 * MIB));
  }, 60_000);

  test("save and get -o", async () => {
    const store = freshStore({ capacity: "160MiB" });
    store.put(new Uint8Array(128 * MIB), { name: "large", pin: true });
    for (const args of [
      ["save", store.name],
      ["get", "large", "--store", store.name, "-o"],
    ]) {
      using folder = temporaryFolder("interrupt");
      const child = await stoppedWhileWriting(folder.path, args);
      await end(child, signal);
      expect(readdirSync(folder.path)).toEqual([]);
    }
  }, 60_000);

  test("cp", async () => {
    const [from, to] = [freshStore(), freshStore({ capacity: "4MiB" })];
    from.put("first", { name: "first" });
    from.put([from.put("inner")], { name: "second" });
    from.put(new Uint8Array(3 * MIB), { name: "large" });
    // The copy waits for space.
    const kept = to.put(new Uint8Array(2 * MIB), { name: "kept", pin: true });
    const child = start(["cp", "first", "second", "large", "--store", from.name, "--to", to.name]);
    while (!to.contains("second")) await Bun.sleep(5);
    await end(child, signal);
    expect(contentOf(to).filter(([, name]) => name !== undefined)).toEqual([["sealed", "kept"]]);
    expect(to.contains(kept)).toBe(true);
  }, 60_000);
});

test.if(Bun.which("setsid") !== null && Bun.which("bash") !== null)(
  "Ctrl-C also ends the script that runs the command",
  async () => {
    const store = freshStore();
    const program = COMMAND.join(" ");
    const script = `for i in 1 2 3; do ${program} wait never --store ${store.name} --directory ${directory}; echo again; done`;
    const child = Bun.spawn(["setsid", "--wait", "bash", "-c", script], { stdout: "pipe", stderr: "pipe" });
    while (store.stats().clients < 2) await Bun.sleep(5);
    // Before the program waits, a signal ends it in any case.
    await Bun.sleep(200);
    // A terminal sends the signal to all processes of its foreground group.
    const pid = store.holders().find(({ pid }) => pid !== 0 && pid !== process.pid)!.pid;
    process.kill(-Number(statOf(pid)[2]), "SIGINT");
    expect([(await outputOf(child)).stdout, await child.exited]).toEqual(["", 130]);
  },
  60_000,
);

test("an interrupted load --replace keeps the objects that it has already replaced", async () => {
  using folder = temporaryFolder("interrupt");
  const [from, to] = [freshStore(), freshStore()];
  from.put("new", { name: "first", pin: true });
  from.put(new Uint8Array(8 * MIB), { name: "large", pin: true });
  to.put("old", { name: "first", pin: true });
  const file = join(folder.path, "saved");
  expect((await run(["save", from.name, file])).code).toBe(0);
  const child = start(["load", "-", to.name, "--replace"]);
  await feed(child, readFileSync(file).subarray(0, 4 * MIB));
  await end(child, "SIGINT");
  expect(to.peek<string>("first")).toBe("new");
}, 60_000);

test("Ctrl-C ends get while it turns a large value into JSON", async () => {
  const store = freshStore();
  store.put(new Array(2 ** 31), { name: "long", pin: true });
  const child = start(["get", "long", "--json", "--store", store.name]);
  try {
    // The conversion takes minutes, and begins when the program has used its first second.
    const ticks = () => Number(statOf(child.pid)[11]);
    while (ticks() < 100) await Bun.sleep(20);
    child.kill("SIGINT");
    await Promise.race([child.exited, Bun.sleep(5000)]);
    expect(child.signalCode).toBe("SIGINT");
  } finally {
    child.kill("SIGKILL");
  }
}, 60_000);

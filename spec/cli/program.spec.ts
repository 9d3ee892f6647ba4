import { expect, test } from "bun:test";
import { join } from "node:path";
import { messageFor } from "../../src/base/advice.ts";
import { program } from "../../src/cli/program.ts";
import { Store } from "../../src/index.ts";
import { failure } from "../../src/native/failure.ts";
import { ERROR_CODES } from "../native/header.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";
import { isLong } from "../support/long.ts";
import { temporaryFolder } from "../support/program.ts";
import { output, precompileProgram, run, start } from "./plasmid.ts";

cleanUpAfterEach();
if (!isLong) precompileProgram();

test("the help of every command has an example of it, and every example can be parsed", async () => {
  const { commands } = await program();
  expect(commands.length).toBeGreaterThan(20);
  for (const command of commands) {
    let help = "";
    command.configureOutput({ writeOut: text => (help += text) });
    command.outputHelp();
    const [, examples = ""] = help.split("\nExamples:\n");
    const parts = examples
      .split(/\||&&|\n/)
      .map(part => part.trim())
      .filter(part => part.startsWith("plasmid "));
    expect(parts.some(part => part.startsWith(`plasmid ${command.name()}`))).toBe(true);
    for (const part of parts) {
      const [name, ...words] = part.split(/ [<>]/)[0]!.split(" ").slice(1);
      const used = commands.find(command => command.name() === name)!;
      expect(used).toBeDefined();
      expect(used.parseOptions(words).unknown).toEqual([]);
    }
  }
});

test("a closed output pipe causes no error", async () => {
  const store = freshStore();
  for (let i = 0; i < 5000; i++) store.put(i, { name: `a name that fills the pipe ${i}`, pin: true });
  const child = start(["ls", store.name]);
  const reader = child.stdout.getReader();
  await reader.read();
  await reader.cancel();
  expect([await child.exited, await child.stderr.text()]).toEqual([0, ""]);
  const help = start(["--help"]);
  await help.stdout.cancel();
  expect([await help.exited, await help.stderr.text()]).toEqual([0, ""]);
});

test("the help command prints the same text as the --help option", async () => {
  expect(await output(["help"])).toBe(await output(["--help"]));
  expect(await output(["help", "get"])).toBe(await output(["get", "--help"]));
});

test("a misspelt command is an error, even with a request for its help", async () => {
  for (const line of [
    ["gte", "a"],
    ["help", "gte"],
    ["gte", "--help"],
  ]) {
    const { code, out, err } = await run(line);
    expect([code, out]).toEqual([2, ""]);
    expect(err).toContain("unknown command 'gte'");
    expect(err).toContain("Did you mean get?");
  }
});

test("the options of a store may precede the command", async () => {
  const store = freshStore();
  store.put("text", { name: "ls" });
  expect(await output(["--store", store.name, "get", "ls"])).toBe("text");
  expect(await output(["--json", `--store=${store.name}`, "--directory", directory, "touch", "ls"])).toBe(
    '{"name":"ls"}\n',
  );
  expect(await run(["-v"])).toEqual({ ...(await run(["--version"])), code: 0 });
  expect((await run(["--store", store.name])).code).toBe(2);
});

test("advice in CLI and HTTP errors never names a function of the JavaScript API", async () => {
  // Only programs get these errors; commands and requests never do.
  const { CLOSED: _, SUBSCRIPTIONS_FULL: __, ...codes } = ERROR_CODES;
  for (const code of Object.values(codes)) {
    const error = failure(code);
    for (const text of [messageFor(error, "cli"), messageFor(error, "http")])
      expect(text).not.toMatch(/\w\(\)|\{ \w+: /);
  }
});

test("the completion scripts contain the commands and options", async () => {
  for (const shell of ["bash", "zsh"]) {
    const script = await output(["completion", shell]);
    expect(script).toContain("complete -o default -F _plasmid plasmid");
    expect(script).toMatch(/ top\) options="--cluster .*--live .*--help"/);
  }
  expect(await output(["completion", "fish"])).toContain("-n '__fish_seen_subcommand_from top' -l live -d");
  expect((await run(["completion", "tcsh"])).code).toBe(2);
});

test("bench prints its measurements and removes its store", async () => {
  const figures = JSON.parse(await output(["bench", "--json"])) as Record<string, number>;
  expect(Object.keys(figures)).toEqual(["putSmallNs", "getSmallNs", "putMiBNs", "getMiBNs", "wakeNs"]);
  expect(Object.values(figures).every(ns => ns > 0)).toBe(true);
  expect(await output(["ls", "--stores"])).not.toContain("bench-");
});

test("store-level commands also accept --store, and destroy ignores PLASMID_STORE", async () => {
  using folder = temporaryFolder("store-option");
  const file = join(folder.path, "saved");
  const [store, other] = [freshStore(), freshStore()];
  const { name } = store;
  store.put(1, { name: "one", pin: true });
  for (const line of [["top"], ["fsck"], ["resize", "64MiB"]])
    expect(JSON.parse(await output([...line, "--store", name, "--json"]))).toMatchObject({ name });
  expect(await start(["save", file], { PLASMID_STORE: name }).exited).toBe(0);
  expect((await run(["save", name, "--store", name])).code).toBe(2);
  await output(["load", file, "--store", other.name]);
  expect(other.contains("one")).toBe(true);
  expect(await start(["destroy"], { PLASMID_STORE: name }).exited).toBe(2);
  await output(["destroy", "--store", name]);
  expect(Store.list({ directory })).not.toContain(name);
});

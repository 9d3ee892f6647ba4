import { expect, test } from "bun:test";
import { join } from "node:path";
import { SharedMap } from "../../src/collections/index.ts";
import { Store } from "../../src/index.ts";
import { damaged, MARK } from "../formats/damaged-collection.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";
import { temporaryFolder } from "../support/program.ts";
import { onTerminal } from "./on-terminal.ts";
import { output } from "./plasmid.ts";

cleanUpAfterEach();

// biome-ignore lint/suspicious/noControlCharactersInRegex: styles begin with one
const STYLES = /\u001b\[\d+m/;

test("values and names cannot send control characters to the terminal", async () => {
  const store = freshStore();
  const evil = "\u001b]0;title\u0007\u009b31m\u202e";
  store.put({ [evil]: evil }, { name: `name${evil}` });
  store.put(`line\n${evil}`, { name: "text" });
  store.put([{ a: evil }, { a: 1 }], { name: "rows" });
  store.put(SharedMap.from({ [evil]: evil }), { name: "map" });
  const at = ["--store", store.name];
  const variables = { NO_COLOR: "1" };
  for (const args of [
    ["ls", store.name],
    ["get", `name${evil}`, ...at],
    ["get", "text", ...at],
    ["get", "rows", ...at],
    ["get", evil, ...at],
    ["get", "map", ...at],
  ]) {
    const { shown } = await onTerminal(args, { variables });
    expect(shown).toMatch(/\\u00(1b|1B)\]0;title/);
    // biome-ignore lint/suspicious/noControlCharactersInRegex: the terminal must not get these
    expect(shown.replaceAll("\r\n", "\n")).not.toMatch(/[\u0000-\u0009\u000b-\u001f\u007f-\u009f\u202e]/);
  }
});

test("a terminal gets styles and readable values, but no raw bytes", async () => {
  const store = freshStore();
  store.put({ a: [1, 2] }, { name: "value" });
  store.put(new Uint8Array(3), { name: "bytes" });
  expect((await onTerminal(["ls", store.name])).shown).toMatch(STYLES);
  expect((await onTerminal(["ls", store.name], { variables: { NO_COLOR: "1" } })).shown).not.toMatch(STYLES);
  expect((await onTerminal(["get", "value", "--store", store.name])).shown).toContain("a: [ 1, 2 ]");
  expect(await onTerminal(["get", "bytes", "--raw", "--store", store.name])).toMatchObject({
    code: 1,
    shown: expect.stringContaining("-o"),
  });
});

test("a terminal gets the first entries of a collection, and the rest is not decoded", async () => {
  const store = freshStore();
  const entries = Array.from({ length: 1000 }, (_, i) => [i, { note: i === 20 ? MARK : i }] as const);
  store.put({ map: damaged(SharedMap.from(entries)) }, { name: "value" });
  const { code, shown } = await onTerminal(["get", "value", "--store", store.name]);
  expect([code, shown]).toEqual([0, expect.stringMatching(/SharedMap\(1000\).* 19 => \{ note: 19 \}.* 980 more/s)]);
});

test("a slow put --key shows its progress, and stores nothing after Ctrl-C", async () => {
  const store = freshStore();
  // The input is the terminal, on which no record is ever typed.
  const { code } = await onTerminal(["put", "map", "--key", "id", "--store", store.name], {
    until: shown => shown.includes("map: 0 bytes"),
  });
  expect([code, store.stats().objects]).toEqual([130, 0]);
});

test("Ctrl-C ends top --live and restores the screen", async () => {
  const store = freshStore();
  const { code, shown } = await onTerminal(["top", store.name, "--live", "--every", "10min"], {
    until: shown => shown.includes(`${store.name}: `),
  });
  expect(code).toBe(0);
  expect(shown).toEndWith("\u001b[?1049l");
});

test("a slow load shows its progress, and Ctrl-C removes its store", async () => {
  using folder = temporaryFolder("progress");
  const store = freshStore();
  store.put(1, { name: "one" });
  const [file, pipe, name] = [join(folder.path, "saved"), join(folder.path, "pipe"), `slow/${process.pid}`];
  await onTerminal(["save", store.name, file]);
  Bun.spawnSync(["mkfifo", pipe]);
  // The pipe stays open, so the input never ends.
  const writer = Bun.spawn(["sh", "-c", 'exec 3> "$1"; head -c -4 "$0" >&3; exec sleep 60', file, pipe]);
  const { code, shown } = await onTerminal(["load", pipe, name], { until: shown => shown.includes("loading ") });
  writer.kill();
  expect([code, Store.list({ directory }).includes(name)]).toEqual([130, false]);
  expect(shown).toContain(`loading ${name}: `);
});

test("ls and top explain an empty list on a terminal, and print nothing into a pipe", async () => {
  using folder = temporaryFolder("empty");
  const store = freshStore();
  for (const [args, reason] of [
    [["ls", "--directory", folder.path], `There are no stores in ${folder.path}`],
    [["top", "--directory", folder.path], `There are no stores in ${folder.path}`],
    [["ls", store.name, "--prefix", "a/"], `The store "${store.name}" has no object whose name begins with "a/".`],
  ] as const) {
    const { code, shown } = await onTerminal(args);
    expect([code, shown]).toEqual([0, expect.stringContaining(reason)]);
    expect(await output(args)).toBe("");
  }
});

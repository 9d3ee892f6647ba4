import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import packageJson from "../package.json" with { type: "json" };
import { root } from "../scripts/paths.ts";
import { CORE_VERSION } from "../src/native/code.ts";
import protocol from "../src/tasks/protocol.json" with { type: "json" };

const read = (file: string) => readFileSync(join(root, "csrc", file), "utf8").replace(/\/\*[\s\S]*?\*\//g, "");

/** Returns each struct of the text with the names of its fields in order, including those of anonymous unions. */
function structs(text: string): Map<string, string[]> {
  const found = new Map<string, string[]>();
  for (const [, name, body] of text.matchAll(/typedef (?:struct|union) (\w+) \{([\s\S]*?)\n\} \1;/g)) {
    const flat = body!.replace(/__attribute__\(\(.*?\)\)\)/g, "").replace(/(?:union|struct) \{|\};/g, "");
    const declarations = flat.split(";");
    const fields = declarations.map(text => text.trim()).filter(text => text !== "");
    const names = fields.flatMap(text => text.replace(/^(?:const )?\w+\s+/, "").split(","));
    found.set(
      name!,
      names.map(text => text.match(/\w+/)![0]),
    );
  }
  return found;
}

test("every field of every struct in a segment is in the fingerprint", () => {
  const listed = new Map(
    [...read("segment/layout/fingerprint.c").matchAll(/#define T (\w+)\n[^;]*?\{\s*ALL,\s*([^;]*)\};/g)].map(
      ([, name, facts]) => [name!, [...facts!.matchAll(/(?:F|BIT|ADDED)\((\w+)\)/g)].map(match => match[1]!)] as const,
    ),
  );
  const all = [...structs(read("segment/layout/layout.h")), ...structs(read("base/heap_records.h")).entries()];
  // The input of a heap rebuild is on the stack.
  const shared = all.filter(([name]) => name !== "pm_used");
  expect(shared.length).toBeGreaterThan(9);
  expect(Object.fromEntries(listed)).toEqual(Object.fromEntries(shared));
  expect(read("segment/layout/fingerprint.c").match(/FOLD\(of_/g)).toHaveLength(shared.length);
});

test("every field of every struct in a shared structure has a frozen offset", () => {
  const frozen = read("object/structures/structure_formats.h").matchAll(
    /^PM_FROZEN(?:_FIELD|\(offsetof)\((\w+), (\w+)/gm,
  );
  const listed = Map.groupBy(frozen, ([, type]) => type!);
  const declared = [
    "object/structures/channel_rows.h",
    "object/structures/claims.h",
    "object/structures/limit_rows.h",
    "object/structures/limit_shard.h",
    "object/structures/limits.h",
  ].flatMap(file => [...structs(read(file))]);
  // These are arguments of calls, and not in the segment.
  const onStack = [
    "pm_channel",
    "pm_claim_request",
    "pm_claim_table",
    "pm_instant",
    "pm_shard",
    "pm_shard_key",
    "pm_use_request",
  ];
  expect(Object.fromEntries([...listed].map(([type, fields]) => [type, fields.map(([, , field]) => field)]))).toEqual({
    plasmid_channel: structs(read("include/plasmid.h")).get("plasmid_channel")!,
    plasmid_limit_overflow: structs(read("include/plasmid.h")).get("plasmid_limit_overflow")!,
    ...Object.fromEntries(declared.filter(([name]) => !onStack.includes(name))),
  });
  expect(read("api/structures/structure.c")).toContain('#include "object/structures/structure_formats.h"');
});

test("the task protocol declares the layout and the sharing number of this build", () => {
  expect(read("segment/layout/layout.h")).toContain(`#define PM_LAYOUT_VERSION ${protocol.layout}u`);
  expect(read("segment/layout/layout.h")).toContain(`#define PM_SHARING ${protocol.sharing}u`);
});

test("the core has the version of the package", () => {
  const [major, minor, patch] = packageJson.version.split(".").map(part => Number.parseInt(part, 10));
  expect(CORE_VERSION).toBe(major! * 1e6 + minor! * 1e3 + patch!);
  expect(read("include/plasmid.h")).toContain(`#define PLASMID_VERSION ${CORE_VERSION}\n`);
});

import { expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../scripts/paths.ts";

const text = readFileSync(join(root, "docs/internals/failure-handling.md"), "utf8");

/** Returns whether a test exists. The page may omit the most common directories. */
function isThere(name: string): boolean {
  const folders = name.endsWith(".c") ? ["csrc"] : ["store", "server"];
  const paths = name.includes("/") ? [name] : folders.map(folder => join("spec", folder, name));
  return paths.some(path => existsSync(join(root, path)));
}

const rows = text
  .split("\n")
  .filter(line => line.startsWith("| ") && !line.startsWith("| ---") && line.split("|").length === 5)
  .map(line => line.split("|").map(cell => cell.trim()));
const faults = rows.filter(([, fault]) => fault !== "Fault");

test("every fault in docs/internals/failure-handling.md names an existing test", () => {
  expect(faults.length).toBeGreaterThan(25);
  for (const [, fault, , shownBy] of faults) {
    const tests = [...shownBy!.matchAll(/`([^`]+)`/g)].map(match => match[1]!);
    expect({ fault, tests: tests.length }).not.toEqual({ fault, tests: 0 });
    for (const name of tests) {
      expect({ fault, name, there: isThere(name) }).toEqual({ fault, name, there: true });
    }
  }
});

test("docs/internals/failure-handling.md names every core test that shows a fault", () => {
  const faultless = [
    "a_draft_view_keeps_its_bytes.c",
    "a_large_copy_is_exact.c",
    "a_scan_by_name_reports_each_name_once.c",
    "a_store_may_have_terabytes.c",
    "a_bound_name_is_seen_without_the_lock.c",
    "expired_objects_go_first.c",
    "preallocated_space_can_be_revoked.c",
    "present_pages_are_mapped_at_once.c",
    "all_calls_at_once_are_ordered.c",
    "a_wake_socket_accepts_only_its_key.c",
    "checksums_are_equal_on_every_processor.c",
    "heap_agrees_with_a_naive_model.c",
    "heap_edges_hold.c",
    "many_refs_leave_the_lock_free.c",
    "names_and_numbers_hold_at_their_bounds.c",
    "threads_share_one_store.c",
    "writers_share_few_cache_lines.c",
    "one_object_can_leave_memory.c",
    "all_containers_of_an_object_are_found.c",
    "the_heap_map_has_every_object_once.c",
    "copies_go_before_other_kept_objects.c",
    "a_follower_sees_each_change_of_a_name.c",
    "a_conditional_put_replaces_nothing_newer.c",
  ];
  const files = [...new Bun.Glob("*.c").scanSync(join(root, "spec", "csrc"))];
  expect(files.filter(file => !text.includes(file) && !faultless.includes(file))).toEqual([]);
});

test("docs/internals/runtime-reliances.md names existing files, and a test for each reliance", () => {
  const page = readFileSync(join(root, "docs/internals/runtime-reliances.md"), "utf8");
  const reliances = page.split("\n").filter(line => /^\| (?!---|Behaviour)/.test(line));
  expect(reliances.length).toBeGreaterThan(25);
  expect(reliances.filter(row => !row.includes("`spec/"))).toEqual([]);
  const paths = [...page.matchAll(/`([\w/.-]+\.(?:ts|js|c))`/g)].map(([, path]) => path!);
  expect(paths.filter(path => ![".", "src/runtime"].some(base => existsSync(join(root, base, path))))).toEqual([]);
});

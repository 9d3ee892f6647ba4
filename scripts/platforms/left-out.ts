import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../paths.ts";
import type { TargetName } from "../release/prebuild.ts";
import { coreTests, coreTestTarget } from "../test/core.ts";

/** A test that does not run on a platform. */
export interface LeftOut {
  /** The path of the test file. */
  test: string;
  /** The test's name, or undefined for the whole file. */
  name?: string;
  because: string;
}

type Row = LeftOut & { on: readonly TargetName[] };

const ARM = ["linux-arm64-glibc", "linux-arm64-musl"] as const;
const ALL = ["linux-x64-musl", ...ARM] as const;

const STEPS = "it single-steps, which QEMU cannot do, and which is very slow with musl's string instructions";
const LONG = "it takes too long in an emulated process";
const LIMITS = "an emulated process exceeds its time limits";

const ROWS: readonly Row[] = [
  { test: "spec/csrc/recovery/death_at_every_instruction_is_recovered.c", on: ALL, because: STEPS },
  { test: "spec/csrc/api/a_batch_is_seen_whole_or_not_at_all.c", on: ALL, because: STEPS },
  { test: "spec/csrc/recovery/a_takeover_admits_one_release.c", on: ALL, because: STEPS },
  { test: "spec/csrc/spill/death_at_every_instruction_of_spilling_is_recovered.c", on: ALL, because: STEPS },
  { test: "spec/csrc/recovery/truncation_under_the_lock_ends_the_call.c", on: ALL, because: STEPS },
  { test: "spec/csrc/segment/lock/lock_free_calls_survive_any_interruption.c", on: ALL, because: STEPS },
  { test: "spec/csrc/segment/lock/a_lane_excludes_the_lock.c", on: ALL, because: STEPS },
  { test: "spec/csrc/recovery/one_flipped_bit_does_no_harm.c", on: ARM, because: LONG },
  { test: "spec/csrc/spill/one_flipped_bit_costs_one_spilled_object.c", on: ARM, because: LONG },
  { test: "spec/csrc/recovery/a_flipped_bit_in_an_open_store_does_no_harm.c", on: ARM, because: LONG },
  {
    test: "spec/csrc/process/processes_end_in_every_way.c",
    on: ARM,
    because: LIMITS,
  },
  {
    test: "spec/csrc/segment/views/fault_handler_allocates_nothing.c",
    on: ["linux-arm64-musl"],
    because: "it loads the core at run time, which a static program cannot do",
  },
  {
    test: "spec/csrc/segment/pages/an_unused_store_returns_its_pages.c",
    on: ARM,
    because: "it counts pages that MADV_POPULATE_WRITE allocates, and QEMU ignores that advice",
  },
  {
    test: "spec/csrc/segment/pages/a_store_grows_while_it_is_in_use.c",
    on: ARM,
    because: "it limits its own address space, which QEMU ignores",
  },
  { test: "spec/store/huge.spec.ts", on: ARM, because: LONG },
  { test: "spec/native/compile.spec.ts", on: ARM, because: LIMITS },
  { test: "spec/store/wait/awaited.spec.ts", on: ARM, because: LIMITS },
  { test: "spec/store/refs/collected.spec.ts", on: ARM, because: LIMITS },
  { test: "spec/store/death.spec.ts", on: ARM, because: LIMITS },
  { test: "spec/store/read/native-readers.spec.ts", on: ARM, because: LIMITS },
  { test: "spec/store/read/private-views.spec.ts", on: ARM, because: LIMITS },
  { test: "spec/store/processes.spec.ts", on: ARM, because: LIMITS },
  { test: "spec/store/read/guard.spec.ts", on: ARM, because: LONG },
  { test: "spec/store/refs/hand-over.spec.ts", on: ARM, because: LONG },
  { test: "spec/store/model-deaths.spec.ts", on: ARM, because: LONG },
  { test: "spec/store/space/quota.spec.ts", on: ARM, because: LONG },
  { test: "spec/store/space/space.spec.ts", on: ARM, because: LIMITS },
  {
    test: "spec/store/read/restore.spec.ts",
    name: "more concurrent gets than there are read requests return the right objects",
    on: ARM,
    because: LIMITS,
  },
  {
    test: "spec/store/read/views.spec.ts",
    name: "objects that a synchronous loop no longer refers to are freed during the loop",
    on: ARM,
    because: LIMITS,
  },
  {
    test: "spec/store/open/open.spec.ts",
    name: "maxClients is enforced, and several Stores of one process count as one client",
    on: ARM,
    because: LIMITS,
  },
  {
    test: "spec/store/open/open.spec.ts",
    name: "a file or a directory that belongs to another user",
    on: ARM,
    because: "the user namespace of the emulation has one user",
  },
  {
    test: "spec/store/admin/folders.spec.ts",
    name: "the error for another user's directory names the user and the `directory` option",
    on: ARM,
    because: "the user namespace of the emulation has one user",
  },
];

/** Lists the C tests that intercept libc functions through link options in CMakeLists.txt. */
function wrapped(): LeftOut[] {
  const text = readFileSync(join(root, "CMakeLists.txt"), "utf8");
  const because = "it wraps C library functions at link time, which zig's linker cannot do";
  return coreTests()
    .filter(test => text.includes(`target_link_options(${coreTestTarget(test)} `))
    .map(test => ({ test, because }));
}

/** Returns the tests that do not run on a platform. This is the only place that decides it. */
export function leftOut(platform: TargetName): LeftOut[] {
  return [...ROWS.filter(row => row.on.includes(platform)), ...wrapped()];
}

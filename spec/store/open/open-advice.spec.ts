import { expect, test } from "bun:test";
import { Store } from "../../../src/index.ts";
import { isInProcess } from "../../../src/native/backend.ts";
import { runText, well } from "../../support/program.ts";

// Not even root can create these, just as an ordinary user cannot create a missing /dev/shm.
for (const directory of ["/proc/shm/plasmid", "/dev/null/plasmid"])
  test.skipIf(isInProcess())(`the error for ${directory} says how to choose another directory`, () => {
    expect(() => Store.open("main", { directory })).toThrow("PLASMID_DIRECTORY to a writable directory");
  });

test.skipIf(isInProcess())("the error for too little address space has advice that works", async () => {
  const ended = await runText(`
    import { execFileSync } from "node:child_process";
    import { readFileSync } from "node:fs";
    import { Store } from "plasmid-store";
    const open = capacity => Store.open("main", { capacity, lifetime: "last-close" }).close();
    open("1MiB");
    const used = 1024 * /VmSize:\\s*(\\d+)/.exec(readFileSync("/proc/self/status", "utf8"))[1];
    execFileSync("prlimit", ["--pid=" + process.pid, "--as=" + (used + 2 ** 31)]);
    try {
      open("1GiB");
    } catch (error) {
      console.log(error.code, error.message);
    }
    open("1MiB");`);
  expect(ended).toEqual({
    ...well,
    stdout: expect.stringMatching(/^ERR_PLASMID_NO_MEMORY .*ulimit -v.*smaller capacity/),
  });
});

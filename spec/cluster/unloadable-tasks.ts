import { task } from "../tasks/package.ts";

if (process.env.BROKEN_NODE === "throws") throw new Error("this node is broken");
if (process.env.BROKEN_NODE === "exits") process.exit(1);

export const serverPid = task(import.meta, "serverPid", () => process.ppid, {
  idempotent: true,
  retries: 2,
  retryDelay: 1,
});

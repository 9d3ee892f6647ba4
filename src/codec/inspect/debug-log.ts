import type { EncodeObserver } from "../encoder.ts";
import { FULL } from "../wire/output.ts";
import { show } from "./failure.ts";
import { grouped, treeLines } from "./print-tree.ts";

/** Logs all encoding to stderr: a summary per message at level 1, plus its structure at level 2 and above. */
export function debugLog(level: number): EncodeObserver {
  return (value, encode) => {
    log(`encoding ${show(value)}`);
    try {
      const { message, buffers } = encode();
      const outOfBand = buffers.length === 0 ? "" : ` and ${buffers.length} out of band`;
      log(`encoded: ${grouped(message.length)} bytes${outOfBand}`);
      if (level < 2) return;
      // Loaded on first use, because every program imports this file.
      const { readTree } = require("./tree.ts") as typeof import("./tree.ts");
      for (const line of treeLines(readTree(message, { depth: 6, items: 20, buffers }))) log(`  ${line}`);
    } catch (error) {
      log(error === FULL ? "it did not fit" : `failed: ${error instanceof Error ? error.message : String(error)}`);
      throw error;
    }
  };
}

function log(line: string): void {
  process.getBuiltinModule("node:fs").writeSync(2, `plasmid codec: ${line}\n`);
}

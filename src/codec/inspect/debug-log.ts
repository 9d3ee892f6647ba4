import type { Encoder } from "../encoder.ts";
import { show } from "./failure.ts";
import { grouped, treeLines } from "./print-tree.ts";

type LoggedEncoder = Pick<Encoder, "encode" | "encodeInto" | "encodeIntoOwn" | "buffers">;

/**
 * Logs all encoding to stderr: a summary per message at level 1, plus its structure at level 2 and above. Patches the
 * prototype, so there is no cost when logging is off.
 */
export function enableDebugLog(prototype: LoggedEncoder, level: number): void {
  const { encode, encodeInto, encodeIntoOwn } = prototype;

  prototype.encode = function (value) {
    return logEncode(
      this,
      value,
      () => encode.call(this, value),
      level,
      message => message,
    );
  };

  prototype.encodeInto = function (value, target) {
    const encoded = () => encodeInto.call(this, value, target);
    return logEncode(this, value, encoded, level, size => (size < 0 ? null : target.subarray(0, size)));
  };

  prototype.encodeIntoOwn = function (value, target) {
    const encoded = () => encodeIntoOwn.call(this, value, target);
    return logEncode(this, value, encoded, level, result =>
      typeof result === "number" ? target.subarray(0, result) : result,
    );
  };
}

function logEncode<T>(
  encoder: LoggedEncoder,
  value: unknown,
  run: () => T,
  level: number,
  messageOf: (result: T) => Uint8Array | null,
): T {
  log(`encoding ${show(value)}`);
  try {
    const result = run();
    const message = messageOf(result);
    if (message === null) log("it did not fit");
    else logMessage(message, encoder.buffers, level);
    return result;
  } catch (error) {
    log(`failed: ${error instanceof Error ? error.message : String(error)}`);
    throw error;
  }
}

function logMessage(message: Uint8Array, buffers: readonly Uint8Array[], level: number): void {
  const outOfBand = buffers.length === 0 ? "" : ` and ${buffers.length} out of band`;
  log(`encoded: ${grouped(message.length)} bytes${outOfBand}`);
  if (level < 2) return;
  // Loaded on first use, because every program imports this file.
  const { readTree } = require("./tree.ts") as typeof import("./tree.ts");
  for (const line of treeLines(readTree(message, { depth: 6, items: 20, buffers }))) log(`  ${line}`);
}

function log(line: string): void {
  process.getBuiltinModule("node:fs").writeSync(2, `plasmid codec: ${line}\n`);
}

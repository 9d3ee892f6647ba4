/** The specs of stores and what is built on them that do not apply to Node.js, with the reasons. */
import type { ExceptedFiles, ExceptedTests } from "../../test/exceptions.ts";

export const DIRECTORIES: readonly string[] = [
  "cache",
  "channel",
  "keyv",
  "object",
  "snapshot",
  "store",
  "sync",
  "transfer",
  "unstorage",
];

export const FILES: ExceptedFiles = {};

export const TESTS: ExceptedTests = {};

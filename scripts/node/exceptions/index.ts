import type { ExceptedFiles, ExceptedTests } from "../../test/exceptions.ts";
import { OLDEST_NODE } from "../install.ts";
import * as codec from "./codec.ts";
import * as store from "./store.ts";
import * as tasks from "./tasks.ts";

/** The directories of spec/ that test what Node.js can import. */
export const DIRECTORIES: readonly string[] = [...codec.DIRECTORIES, ...store.DIRECTORIES, ...tasks.DIRECTORIES];

export const FILES: ExceptedFiles = { ...codec.FILES, ...store.FILES, ...tasks.FILES };

export function testsFor(version: string): ExceptedTests[] {
  return [codec.TESTS, store.TESTS, tasks.TESTS, version === OLDEST_NODE ? codec.TESTS_ON_OLDEST : {}];
}

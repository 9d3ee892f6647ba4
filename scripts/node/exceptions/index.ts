import type { ExceptedFiles, ExceptedTests } from "../../test/exceptions.ts";
import * as codec from "./codec.ts";
import * as store from "./store.ts";
import * as tasks from "./tasks.ts";

/** The directories of spec/ that test what Node.js can import. */
export const DIRECTORIES: readonly string[] = [...codec.DIRECTORIES, ...store.DIRECTORIES, ...tasks.DIRECTORIES];

export const FILES: ExceptedFiles = { ...codec.FILES, ...store.FILES, ...tasks.FILES };

export const TESTS: readonly ExceptedTests[] = [codec.TESTS, store.TESTS, tasks.TESTS];

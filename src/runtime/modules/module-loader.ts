// Undocumented behaviour of Bun's module loader that the capture preload depends on. The plugin API has no supported
// way to learn it. Canary: spec/runtime/module-loader.spec.ts.

/** Bun skips transpiling a module whose source starts with this line, and reads that source as Latin-1. */
export const TRANSPILED_PRAGMA = "// @bun";

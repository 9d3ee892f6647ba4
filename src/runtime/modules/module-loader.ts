// Undocumented behaviour of Bun's module loader that the capture preload depends on. The plugin API has no supported
// way to learn either fact. Canary: spec/runtime/module-loader.spec.ts.

/** Bun skips transpiling a module whose source starts with this line, and reads that source as Latin-1. */
export const TRANSPILED_PRAGMA = "// @bun";

/** Bun 1.4 calls a runtime plugin's `onResolve` hooks only for specifiers that match this: those with an extension. */
export const HOOKED_SPECIFIER = /\.[a-z\u0080-\uffff][^.]*$/i;

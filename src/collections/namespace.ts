// The entry point for lazy loading. Requiring `index.ts` directly would make the bundler rename its classes.
export * as collections from "./index.ts";

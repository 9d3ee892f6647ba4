// For loading the module on demand. If that loaded `index.ts` directly, the package's bundler would rename its classes.
export * as collections from "./index.ts";

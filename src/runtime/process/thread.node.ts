import { addon } from "../core/addon.node.ts";

export const threadScript = (entry: string): string =>
  entry.replace(/server\/(?:[^/]+\/)?(?=[^/]+$)/, "runtime/node-entry/");

export const exitFromThread = (code: number): void => addon.exit(code);

// A preload for bunfig.toml: `preload = ["plasmid-store/capture"]`. It instruments every module loaded afterwards to
// record the variables that its closures capture, so that they can be encoded.

import { capturePlugin, offerIsReassigned } from "./start.ts";

offerIsReassigned(() => require("./reassigned.ts"));

Bun.plugin(
  capturePlugin({
    addHooks: (...args) => (require("./plugin.ts") as typeof import("./plugin.ts")).addHooks(...args),
    noteClosed: (...args) => (require("./closed.ts") as typeof import("./closed.ts")).noteClosed(...args),
  }),
);

/** Assembles the scripts in `lua/`. The arguments that each one lists follow the four that `keys.lua` reads. */

import { timeouts } from "../../base/timeouts.ts";
import { OWN_RELEASE } from "../../tasks/protocol/release.ts";
import { DIRECTORY_SETTLE_MS, KEY_SPARE_MS, KEY_UPKEEP_MS, MAX_CLOCK_LAG_MS, SUSPECT_MS } from "../timeouts.ts";
import { TICKS_PER_MS } from "./cluster-clock.ts";
import { Script } from "./connection.ts";
import add from "./lua/add.lua" with { type: "text" };
import foreign from "./lua/foreign.lua" with { type: "text" };
import holders from "./lua/holders.lua" with { type: "text" };
import keys from "./lua/keys.lua" with { type: "text" };
import leave from "./lua/leave.lua" with { type: "text" };
import list from "./lua/list.lua" with { type: "text" };
import lookUp from "./lua/look-up.lua" with { type: "text" };
import membership from "./lua/membership.lua" with { type: "text" };
import names from "./lua/names.lua" with { type: "text" };
import publish from "./lua/publish.lua" with { type: "text" };
import purge from "./lua/purge.lua" with { type: "text" };
import read from "./lua/read.lua" with { type: "text" };
import register from "./lua/register.lua" with { type: "text" };
import remove from "./lua/remove.lua" with { type: "text" };
import renew from "./lua/renew.lua" with { type: "text" };
import restore from "./lua/restore.lua" with { type: "text" };
import rival from "./lua/rival.lua" with { type: "text" };
import sweep from "./lua/sweep.lua" with { type: "text" };

/** Maximum fields per command. A script takes at most about 8,000 arguments, and blocks Redis while it runs. */
export const BATCH = 500;

/** Every script starts with these, as local variables. */
const CONSTANTS = {
  BATCH,
  DIRECTORY_SETTLE_MS,
  KEY_SPARE_MS,
  KEY_UPKEEP_MS,
  MAX_CLOCK_LAG_MS,
  RENEWAL_MS: timeouts.renewalMs,
  SHARING: OWN_RELEASE.sharing,
  SUSPECT_MS,
  TICKS_PER_MS,
};

const prelude = `local ${Object.keys(CONSTANTS)} = ${Object.values(CONSTANTS)}\n${keys}`;
const script = (...sources: string[]) => new Script(prelude + sources.join(""));

export const REGISTER = script(sweep, membership, foreign, register);
export const RIVAL = script(foreign, rival);
export const RENEW = script(sweep, membership, renew);
export const LEAVE = script(sweep, membership, leave);
export const PUBLISH = script(names, publish);
export const RESTORE = script(names, restore);
export const LOOK_UP = script(names, lookUp);
export const ADD = script(names, add);
export const REMOVE = script(names, remove);
export const HOLDERS = script(names, holders);
export const LIST = script(list);
export const READ = script(read);
export const PURGE = script(purge);

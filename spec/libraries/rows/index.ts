import type { Rows } from "../row.ts";
import { ADDONS } from "./addons.ts";
import { COMPILED } from "./compiled.ts";
import { MONGOOSE, POSTGRES, SQLITE } from "./databases.ts";
import { ERRORS } from "./errors.ts";
import { REQUESTS } from "./requests.ts";
import { SCALARS } from "./scalars.ts";
import { STATE } from "./state.ts";
import { STRUCTURES } from "./structures.ts";

export const ROWS: Rows = {
  ...REQUESTS,
  ...POSTGRES,
  ...SQLITE,
  ...ADDONS,
  ...MONGOOSE,
  ...ERRORS,
  ...STATE,
  ...COMPILED,
  ...SCALARS,
  ...STRUCTURES,
};

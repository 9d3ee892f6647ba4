import type { Rows } from "../row.ts";
import { COMPILED } from "./compiled.ts";
import { MONGOOSE, POSTGRES, SQLITE } from "./databases.ts";
import { ERRORS } from "./errors.ts";
import { REQUESTS } from "./requests.ts";
import { SCALARS } from "./scalars.ts";
import { STATE } from "./state.ts";

export const ROWS: Rows = {
  ...REQUESTS,
  ...POSTGRES,
  ...SQLITE,
  ...MONGOOSE,
  ...ERRORS,
  ...STATE,
  ...COMPILED,
  ...SCALARS,
};

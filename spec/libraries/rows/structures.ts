import type { Rows } from "../row.ts";
import { CALENDARS } from "./calendars.ts";
import { CONTAINERS } from "./containers.ts";
import { GEOMETRY } from "./geometry.ts";
import { INDEXES } from "./indexes.ts";
import { NUMBERS } from "./numbers.ts";
import { SYNTAX } from "./syntax.ts";

/** Data structures of popular packages, which were chosen for their variety. */
export const STRUCTURES: Rows = { ...INDEXES, ...CONTAINERS, ...GEOMETRY, ...NUMBERS, ...SYNTAX, ...CALENDARS };

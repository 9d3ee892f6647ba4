type Search = typeof import("./search.ts");

let loaded: Search | undefined;

/** Loads the code that searches modules, which many programs never need. */
export function search(): Search {
  loaded ??= require("./search.ts") as Search;
  return loaded;
}

import { SIGNATURES } from "../../src/native/symbols.ts";

/** Returns csrc/node/functions.h, from which the addon defines a wrapper for each function that the library calls. */
export function addonFunctions(): string {
  const rows = Object.entries(SIGNATURES).map(([name, { args, returns }]) => {
    const list = args.map((type, i) => `ARGUMENT(${type}, ${i})`).join(", ");
    // C has no empty arrays.
    return `\tROW(${name}, ${Math.max(args.length, 1)}, ${returns}, (${list}))`;
  });
  return `/* functions.h - SIGNATURES of src/native/symbols.ts, written by \`bun run types\`. */
// clang-format off
${["#define PM_FUNCTIONS(ROW)", ...rows].join(" \\\n")}
`;
}

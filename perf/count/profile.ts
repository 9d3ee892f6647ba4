/** The counts of one run under Callgrind. */
export interface Profile {
  /** Instructions of the whole process. */
  total: number;
  /** Self instructions (excluding callees) of each function in one library. */
  functions: Map<string, number>;
}

/**
 * Parses a Callgrind profile for the library whose path ends with `object`; Callgrind's manual describes the format. A
 * name is written once and then referred to by number. The line after `calls=` holds the callee's cost, which is
 * excluded.
 */
export function parseProfile(text: string, object: string): Profile {
  const names = new Map<string, string>();
  const functions = new Map<string, number>();
  let total = 0;
  let inside = false;
  let name = "";
  let isCall = false;
  for (const line of text.split("\n")) {
    const at = line.indexOf("=");
    const key = at > 0 ? line.slice(0, at) : "";
    if (key === "ob") inside = named(names, "ob", line.slice(at + 1)).endsWith(object);
    else if (key === "fn") name = named(names, "fn", line.slice(at + 1));
    // Lines that name a callee can also define name numbers, which later lines refer to.
    else if (key === "cob" || key === "cfn") named(names, key.slice(1), line.slice(at + 1));
    else if (key === "calls") isCall = true;
    else if (line.startsWith("totals:")) total = Number(line.slice(7));
    else if (/^[\d+*-]/.test(line)) {
      if (inside && !isCall) functions.set(name, (functions.get(name) ?? 0) + Number(line.split(" ").at(-1)));
      isCall = false;
    }
  }
  return { total, functions };
}

/** Resolves a name: `(12) name` defines number 12, and `(12)` refers to it. */
function named(names: Map<string, string>, kind: string, text: string): string {
  const [, number, name] = /^(\(\d+\))(?: (.*))?$/.exec(text) ?? [undefined, "", text];
  if (name !== undefined) names.set(kind + number, name);
  return name ?? names.get(kind + number) ?? "";
}

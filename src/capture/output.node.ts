import { attempt } from "../base/attempt.ts";
import { applyEdits, type Edit } from "../codec/functions/edits.ts";
import { DIGITS, encodeVlq } from "./compiled.ts";
import { parseModule } from "./module.ts";

export function outputOf(text: string, edits: readonly Edit[], _path: string): string | null {
  const output = applyEdits(text, edits);
  if (attempt(() => parseModule(output, false)) === undefined) return null;
  // tsx prints a module as one line, so stack traces depend on the columns of its source map.
  return output.replace(/(^\/\/# sourceMappingURL=data:[\w/;=-]*base64,)(\S+)\s*(?![\s\S])/m, (comment, head, data) => {
    const map = attempt(() => JSON.parse(atob(data)));
    if (typeof map?.mappings !== "string") return comment;
    return head + btoa(JSON.stringify({ ...map, mappings: shifted(map.mappings, text, edits) }));
  });
}

/** Adds the inserted text to the first number of each segment, which is its distance from the previous one. */
function shifted(mappings: string, text: string, insertions: readonly Edit[]): string {
  const pending = insertions.toSorted((a, b) => b.start - a.start);
  let [line, at] = [0, 0];
  return mappings.replace(/;|(?<![^,;])[g-z0-9+/]{0,6}[A-Za-f]/g, vlq => {
    const distance =
      vlq === ";" ? 0 : [...vlq].reduceRight((sum, digit) => sum * 32 + (DIGITS.indexOf(digit) & 31), 0) >> 1;
    if (vlq === ";") at = line = text.indexOf("\n", line) + 1;
    at += distance;
    let inserted = 0;
    while (pending.length > 0 && pending.at(-1)!.start < at + Number(vlq !== ";"))
      inserted += pending.pop()!.text.length;
    return vlq === ";" ? vlq : encodeVlq(distance + inserted);
  });
}

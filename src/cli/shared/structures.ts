import { BadNameError } from "../../base/errors.ts";
import { isRefText, ObjectRef } from "../../object/ref.ts";
import { inspectorOf, refsOf, structuresOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { prefixOfKind, StructureKind, type StructureName } from "../../store/structure-name.ts";
import { counterValueOf } from "../../sync/counter-value.ts";
import { Failure } from "./command.ts";

const READABLE = ["counter", "channel"] as const;

/** Returns the structure that an argument means: by its ref, its label in `ls`, or its name. Objects take precedence. */
export function structureNamed(store: Store, text: string): StructureName | undefined {
  if (isRefText(text)) return inspectorOf(store).objectInfo(ObjectRef.parse(text))?.structure;
  try {
    if (refsOf(store).lookUp(text) !== undefined) return undefined;
    const kind = READABLE.find(kind => structuresOf(store).has(StructureKind[kind], text));
    if (kind !== undefined) return { kind, name: text };
  } catch (error) {
    // The names of structures are shorter. Reading the object reports a name that is invalid for both.
    if (!(error instanceof BadNameError)) throw error;
  }
  const kind = (Object.keys(StructureKind) as StructureName["kind"][]).find(kind => text.startsWith(`${kind} `));
  if (kind === undefined) return undefined;
  // Scan, because the stored names of some kinds end in settings that the label lacks.
  const objects = inspectorOf(store).objects({ patterns: [prefixOfKind(StructureKind[kind])] });
  return objects.find(({ structure }) => structure?.name === text.slice(kind.length + 1))?.structure;
}

/** Returns a counter's value, or a channel's state. @throws Failure for any other structure */
export async function structureValue(store: Store, { kind, name }: StructureName): Promise<unknown> {
  if (kind === "channel" || kind === "failures") {
    const { channelReport } = await import("../../channel/tools.ts");
    const report = channelReport(store, name);
    return { ...report, oldestMs: report.oldestMs ?? null };
  }
  const value = kind === "counter" ? counterValueOf(store, name) : undefined;
  // A terminal would show a BigInt as 5n.
  if (value !== undefined) return Number.isSafeInteger(Number(value)) ? Number(value) : value;
  const advice = kind === "lock" || kind === "semaphore" ? ": `plasmid holders` shows who owns it" : "";
  throw new Failure(`the ${kind} ${JSON.stringify(name)} has no value${advice}`);
}

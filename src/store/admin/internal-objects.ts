import type { Names } from "../structure-name.ts";

/** The prefixes of the names that Plasmid gives to objects, locks and semaphores of its own. */
export const InternalName = {
  published: "plasmid/published/",
  savedNames: "plasmid/published-names/",
  load: "plasmid load",
  actor: "plasmid.actor:",
} as const;

/** Whether an object is Plasmid's bookkeeping, which listings for people omit unless asked. */
export function isInternal({ name = "", structure }: Partial<Names>): boolean {
  switch (structure?.kind) {
    case undefined:
      return name.startsWith(InternalName.published) || name.startsWith(InternalName.savedNames);
    case "lock":
      return structure.name.startsWith(InternalName.load);
    case "semaphore":
      return structure.name.startsWith(InternalName.actor);
    case "cache":
    case "failures":
    case "journal":
    case "snapshot":
      return true;
    default:
      return false;
  }
}

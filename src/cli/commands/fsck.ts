import { CorruptError, type DamagedObject } from "../../base/errors.ts";
import { printable } from "../../base/text/printable.ts";
import { maintenanceOf } from "../../store/access.ts";
import type { CheckedPayloads } from "../../store/admin/payloads.ts";
import { ACCEPTS_COPY } from "../../store/options.ts";
import type { Store } from "../../store/store.ts";
import { command, DIRECTORY_OPTION, JSON_OPTION, STORE_OPTION } from "../shared/command.ts";
import { print, printJson } from "../shared/output.ts";
import { type StoreOptions, storeNameOf, storeNamesOf, withEachStore } from "../shared/store-options.ts";
import { counted } from "../shared/text.ts";

interface Options extends StoreOptions {
  check?: true;
  acceptCopy?: true;
}

export const fsck = command("fsck", {
  usage: "[NAME...]",
  summary: "check and repair a store",
  about:
    "Checks stores, reports the first fault, and rebuilds damaged tables from the object records. Objects with " +
    "a bad checksum are quarantined. Other processes are blocked during the check. If the store has the " +
    "`checksum` option, the payloads of all objects in memory are then verified without blocking other " +
    "processes. Exits with 1 if a store has a fault or cannot be opened.",
  examples: ["plasmid fsck main", "plasmid fsck main --check"],
})
  .argument("[name...]")
  .option("--check", "report faults without repairing them")
  .option("--accept-copy", "allow a file that was copied while in use to be opened; its objects may have wrong bytes")
  .option(...STORE_OPTION)
  .option(...DIRECTORY_OPTION)
  .option(...JSON_OPTION)
  .action((args: string[], options: Options) => {
    const names = storeNamesOf(args, options);
    const work = (store: Store) => examine(store, options);
    const opening = { [ACCEPTS_COPY]: options.acceptCopy === true };
    withEachStore(names.length > 0 ? names : [storeNameOf(options)], options.directory, work, opening);
  });

function examine(store: Store, { json, check }: Options): void {
  const fault = faultOf(() => maintenanceOf(store).verify(!check));
  const remaining = fault === null || check ? fault : faultOf(() => maintenanceOf(store).verify(true));
  const payloads =
    remaining === null && store.stats().checksums !== 0 ? maintenanceOf(store).checkPayloads(!check) : null;
  const { objects, clients, quarantinedTotal } = store.stats();
  const mended = fault !== null && remaining === null;
  const damaged = payloads?.damaged ?? [];
  const clean = fault === null && damaged.length === 0;
  if (!clean) process.exitCode = 1;
  if (json) {
    printJson({ name: store.name, clean, fault, mended, objects, clients, quarantinedTotal, payloads });
    return;
  }
  const state = clean
    ? "clean"
    : fault === null
      ? `${damaged.length} damaged`
      : stateOf(fault, remaining, check === true);
  const quarantined = quarantinedTotal === 0 ? "" : `, ${quarantinedTotal} quarantined since the store was created`;
  const verified = payloads === null ? "" : `, ${verifiedText(payloads)}`;
  const counts = `${counted(objects, "object")}, ${counted(clients, "client")}`;
  print(printable(`${store.name}: ${state}; ${counts}${verified}${quarantined}`));
  for (const object of damaged) print(printable(`  ${damageText(object, check === true)}`));
}

function stateOf(fault: string, remaining: string | null, isCheck: boolean): string {
  return remaining === null ? `repaired: ${fault}` : `${isCheck ? "" : "still "}damaged: ${remaining}`;
}

function verifiedText({ verified, unchecked }: CheckedPayloads): string {
  return `the bytes of ${verified} verified${unchecked === 0 ? "" : `, ${unchecked} without a checksum`}`;
}

function damageText({ ref, name, recovered }: DamagedObject, isCheck: boolean): string {
  const object = name === undefined ? ref : `${JSON.stringify(name)} (${ref})`;
  const damage = `${object}: its bytes changed in memory.`;
  if (isCheck) return `${damage} Run fsck without --check to quarantine it, then put it again`;
  if (recovered) return `${damage} The next read restores them from disk or from their node`;
  return `${damage} It is quarantined: put it again`;
}

// Runs a check and returns the fault it found, or null. After a fault, the store repairs itself on its next operation.
function faultOf(check: () => void): string | null {
  try {
    check();
    return null;
  } catch (error) {
    if (error instanceof CorruptError) return error.message;
    throw error;
  }
}

import { isThisProcess, type ProcessId } from "../../base/system/process-id.ts";
import { processCommand } from "../../base/system/procfs.ts";
import { printable } from "../../base/text/printable.ts";
import type { Holder } from "../../store/admin/holders.ts";
import type { Store } from "../../store/store.ts";
import { type LockInfo, type LockUser, listLocks } from "../../sync/list-locks.ts";
import { print, printJson } from "../shared/output.ts";
import { openStore, type StoreOptions, storeCommand, targetOf } from "../shared/store-options.ts";
import { formatAge, HOLD_LABELS, namespaceNote } from "../shared/text.ts";

export const holders = storeCommand("holders", {
  usage: "[NAME]",
  summary: "show the holders of an object, or the owners of locks",
  about:
    "Shows which processes hold an object through a view, a ref or a draft, and its pins and " +
    "containers. Without NAME, shows who owns each lock and semaphore in the store and for how long, followed " +
    "by the waiting processes in queue order. `plasmid top` shows the total that each process holds.",
  examples: ["plasmid holders models/latest --store main", "plasmid holders --store main"],
})
  .argument("[name]")
  .action((name: string | undefined, options: StoreOptions) => {
    using store = openStore(options);
    if (name === undefined) showLocks(store, options);
    else showHolders(store, name, options);
  });

function showHolders(store: Store, name: string, { json }: StoreOptions): void {
  const rows = store
    .holders(targetOf(store, name))
    .filter(row => !isThisProcess(row))
    .map(row => ({ ...row, command: row.pid === 0 ? null : processCommand(row) }));
  if (json) printJson({ name, holders: rows });
  else print(rows.length === 0 ? "no holders: the object can be evicted" : rows.map(line).join("\n"));
}

function line(row: Holder & { command: string | null }): string {
  return columns(row, HOLD_LABELS[row.kind] ?? row.kind, String(row.count), row.command);
}

function columns(id: ProcessId, kind: string, figure: string, command: string | null): string {
  const who = id.pid === 0 ? "-" : String(id.pid);
  const last = command === null ? namespaceNote(id) : `  ${printable(command)}`;
  return `${who.padStart(8)}  ${kind.padEnd(11)} ${figure.padStart(9)}${last}`;
}

function showLocks(store: Store, { json }: StoreOptions): void {
  const locks = listLocks(store);
  if (json) for (const lock of locks) printJson(lock);
  else print(locks.length === 0 ? "no locks are held or awaited" : locks.flatMap(lockLines).join("\n"));
}

function lockLines({ kind, name, owners, waiters }: LockInfo): string[] {
  const lineOf = (verb: string) => (user: LockUser) => {
    const permits = kind === "lock" ? "" : ` ${user.permits}`;
    return columns(user, verb + permits, formatAge(user.ms), processCommand(user));
  };
  return [`${kind} ${printable(name)}`, ...owners.map(lineOf("has")), ...waiters.map(lineOf("waits"))];
}

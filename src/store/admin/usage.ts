import type { ProcessId } from "../../base/system/process-id.ts";
import type { Segment } from "../../native/segment.ts";
import { unixMs } from "../../runtime/process/process.ts";
import type { CallSites } from "./call-sites.ts";
import type { HolderRowSummary } from "./holders.ts";
import { type ObjectInfo, objectsOf } from "./object-info.ts";

/** Totals for the objects that one process holds in one way, such as through leases or through refs. */
export interface Usage extends ProcessId {
  /** The holding process, or 0 for the kinds `pin`, `containment` and `cache`. */
  pid: number;
  /** Processes hold leases (views), handles (refs) and drafts. `cache` counts unreferenced, evictable objects. */
  kind: "lease" | "handle" | "draft" | "pin" | "containment" | "cache";
  /** The number of objects. An object may be in several rows. */
  count: number;
  /** Heap space used, in bytes. */
  bytes: number;
  /** Age of the oldest object in milliseconds, accurate to the second. */
  oldestMs: number;
  /** The source line that created the objects. Only set with `callSites`, in this process's rows. */
  site?: string;
}

const PROCESS_KINDS = ["lease", "handle", "draft"] as const;

/** Returns one `Usage` row for each process and each way in which it holds objects. */
export function usageOf(rows: readonly HolderRowSummary[]): Usage[] {
  const now = unixMs();
  const usage: Usage[] = [];
  for (const { leased, handled, draft, ...holder } of rows) {
    const kinds = holder.pid === 0 ? (["pin", "containment", "cache"] as const) : PROCESS_KINDS;
    for (const [i, { count, bytes, oldestS }] of [leased, handled, draft].entries()) {
      const oldestMs = Math.max(0, now - oldestS * 1000);
      if (count > 0) usage.push({ ...holder, kind: kinds[i]!, count, bytes, oldestMs });
    }
  }
  return usage;
}

/** Returns this process's `Usage` rows, split by the source line that created the objects. */
export function usageBySite(segment: Segment, sites: CallSites): Usage[] {
  const now = unixMs();
  const rows = new Map<string, Usage>();
  for (const info of objectsOf(segment, sites)) {
    for (const kind of kindsOf(info)) {
      const key = `${kind} ${info.site}`;
      const row = rows.getOrInsert(key, { pid: process.pid, kind, count: 0, bytes: 0, oldestMs: 0, site: info.site });
      row.count++;
      row.bytes += info.extent;
      row.oldestMs = Math.max(row.oldestMs, now - info.createdAt.getTime());
    }
  }
  return [...rows.values()];
}

function kindsOf({ thisProcess, state, extent }: ObjectInfo): Usage["kind"][] {
  if (extent === 0) return [];
  const kinds: Usage["kind"][] = [];
  if (thisProcess.hasViews) kinds.push("lease");
  if (thisProcess.hasRefs) kinds.push("handle");
  if (thisProcess.isCreator && state === "created") kinds.push("draft");
  return kinds;
}

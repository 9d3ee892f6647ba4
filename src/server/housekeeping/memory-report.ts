import { runStepsAsync } from "../../base/async/steps.ts";
import { type ProcessId, processId, processKey } from "../../base/system/process-id.ts";
import { ObjectRow } from "../../native/layout.ts";
import { inspectorOf } from "../../store/access.ts";
import { isInternal } from "../../store/admin/internal-objects.ts";
import type { Store } from "../../store/store.ts";
import type { Names } from "../../store/structure-name.ts";
import { partOwnerSteps } from "./parts.ts";

/** Bounds the memory of a scan. Objects with further prefixes count as `other`, and further creators are omitted. */
const MAX_TRACKED = 10_000;
const MAX_GROUPS = 20;

/** Up to the first slash or colon, or else the first word: `models/`, `session:`, `frame-`, or `blob` of `blob17`. */
const PREFIX = /^.*?[/:]|^\D*?[-_. ]|^\D+|^./su;

/** Either a prefix, or a kind of object that has no name: "unnamed", "internal" or that of a structure. */
type Group = { prefix: string } | { kind: string };

/** Heap space, so an object on disk adds no bytes. */
interface Total {
  count: number;
  bytes: number;
  pinnedBytes: number;
}

const NOTHING: Total = { count: 0, bytes: 0, pinnedBytes: 0 };

/** Returns, as JSON, what uses a store's memory: by kind of hold, by prefix of name, and by creator of pinned objects. */
export async function memoryReport(store: Store, query: URLSearchParams, signal?: AbortSignal): Promise<string> {
  return `${JSON.stringify(await runStepsAsync(reportSteps(store, query.get("prefix") ?? ""), signal))}\n`;
}

function* reportSteps(store: Store, within: string): Generator<void, object> {
  const groups = new Map<string, Group & Total>();
  const creators = new Map<number, ProcessId & Total>();
  const other = { kind: "other", ...NOTHING };
  const owners = yield* partOwnerSteps(store);
  for (const rows of inspectorOf(store).pages()) {
    for (let row = 0; row < rows.count; row++) {
      const own = rows.names(row);
      const mayBePart = owners.size > 0 && own.name === undefined && rows.word(row, ObjectRow.contained) > 0;
      const owner = mayBePart ? owners.get(rows.info(row).ref) : undefined;
      const names = owner === undefined ? own : { name: owner, structure: undefined };
      const bytes = rows.wide(row, ObjectRow.extent);
      const isPinned = owner !== undefined || rows.word(row, ObjectRow.pins) > 0;
      const object = { count: 1, bytes, pinnedBytes: isPinned ? bytes : 0 };
      if ((names.name ?? "").startsWith(within)) {
        const group = groupOf(names, within);
        add(totalOf(groups, "prefix" in group ? `=${group.prefix}` : group.kind, group) ?? other, object);
      }
      if (!isPinned || isInternal(names)) continue;
      const creator = processId(rows.word(row, ObjectRow.creator), rows.word(row, ObjectRow.creatorNamespace));
      const total = totalOf(creators, processKey(creator), creator);
      if (total !== undefined) add(total, object);
    }
    yield;
  }
  const largest = largestFirst(groups.values());
  for (const group of largest.splice(MAX_GROUPS)) add(other, group);
  return {
    held: yield* inspectorOf(store).heldBytesSteps(),
    groups: other.count === 0 ? largest : [...largest, other],
    pinnedByCreator: largestFirst(creators.values()).map(({ pinnedBytes: _, ...creator }) => creator),
  };
}

/** Returns the total for a key, or undefined if it is new and too many are tracked. */
function totalOf<K, T>(totals: Map<K, T & Total>, key: K, label: T): Total | undefined {
  if (totals.size >= MAX_TRACKED) return totals.get(key);
  return totals.getOrInsertComputed(key, () => ({ ...label, ...NOTHING }));
}

function groupOf(names: Names, within: string): Group {
  const { name, structure } = names;
  if (isInternal(names)) return { kind: "internal" };
  if (name === undefined) return { kind: structure?.kind ?? "unnamed" };
  return { prefix: within + (PREFIX.exec(name.slice(within.length))?.[0] ?? "") };
}

function add(total: Total, { count, bytes, pinnedBytes }: Total): void {
  total.count += count;
  total.bytes += bytes;
  total.pinnedBytes += pinnedBytes;
}

function largestFirst<T extends Total>(totals: Iterable<T>): T[] {
  return [...totals].sort((a, b) => b.bytes - a.bytes);
}

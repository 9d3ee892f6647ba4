import { printable } from "../../base/text/printable.ts";
import { ProgressLine } from "../../base/text/progress-line.ts";
import { formatBytes } from "../../base/units/size-text.ts";
import { now, startInterval } from "../../runtime/time/clock.ts";
import type { SnapshotProgress } from "../../snapshot/options.ts";

/** Delay before progress is shown, so that quick commands print nothing. */
const QUIET_MS = 500;
const REDRAW_MS = 100;

/**
 * Shows bytes transferred and throughput on a terminal, until the result is disposed. `read` returns the bytes so far,
 * and the total if known.
 */
export function showProgress(what: string, read: () => { bytes: number; of?: number }): Disposable {
  const since = now();
  const line = new ProgressLine();
  const redraw = () => {
    const ms = now() - since;
    if (ms < QUIET_MS) return;
    const { bytes, of } = read();
    const total = of === undefined ? "" : ` of ${formatBytes(of)}`;
    line.update(`${printable(what)}: ${formatBytes(bytes)}${total}, ${formatBytes(Math.round((bytes / ms) * 1000))}/s`);
  };
  const timer = process.stderr.isTTY ? startInterval(redraw, REDRAW_MS) : undefined;
  return {
    [Symbol.dispose]() {
      timer?.cancel();
      line.clear();
    },
  };
}

/** Like `showProgress`, for the `onProgress` of a save or load. A total of 0 is unknown. */
export function showSnapshotProgress(what: string): Disposable & { update(progress: SnapshotProgress): void } {
  let last = { bytes: 0, totalBytes: 0 };
  const shown = showProgress(what, () => ({ bytes: last.bytes, of: last.totalBytes || undefined }));
  return {
    ...shown,
    update(progress) {
      last = progress;
    },
  };
}

import { formatBytes } from "../../../base/units/size-text.ts";
import type { ProcessId } from "./data.ts";

const number = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });

export function bytesText(bytes: number): string {
  return formatBytes(bytes, "short");
}

export function countText(count: number | bigint): string {
  return number.format(count);
}

/** Formats a count with its noun, such as `1 view` or `2 views`. */
export function plural(count: number, noun: string, nouns = `${noun}s`): string {
  return `${countText(count)} ${count === 1 ? noun : nouns}`;
}

/** Formats the time elapsed since a timestamp, in a single unit. */
export function ageText(since: string): string {
  return spanText(Date.now() - Date.parse(since));
}

/** Formats a duration of seconds to days, in a single unit. */
export function spanText(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1000));
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7200) return `${Math.floor(seconds / 60)} min`;
  return seconds < 172_800 ? `${Math.floor(seconds / 3600)} h` : `${Math.floor(seconds / 86_400)} days`;
}

export function clockText(time: Date, withMilliseconds = false): string {
  const fraction = withMilliseconds ? `.${String(time.getMilliseconds()).padStart(3, "0")}` : "";
  return time.toLocaleTimeString("en-GB") + fraction;
}

export function durationText(ms: number): string {
  if (ms < 10) return `${ms.toFixed(2)} ms`;
  if (ms < 1000) return `${Math.round(ms)} ms`;
  return ms < 120_000 ? `${(ms / 1000).toFixed(1)} s` : `${countText(ms / 60_000)} min`;
}

export function rateText(rate: number): string {
  return `${rate < 10 && rate > 0 ? rate.toFixed(1) : countText(rate)}/s`;
}

/** Formats a fraction from 0 to 1. */
export function percentText(share: number): string {
  return `${Number((share * 100).toFixed(1))}%`;
}

/** Formats a process, uniquely: those in other containers can have the same pid as a local one. */
export function processText({ pid, pidNamespace }: ProcessId): string {
  return pidNamespace === undefined ? String(pid) : `${pid} in pid namespace ${pidNamespace}`;
}

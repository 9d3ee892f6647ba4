import { formatBytes } from "../../../base/size-text.ts";

const number = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });

export function bytesText(bytes: number): string {
  return formatBytes(bytes, "short");
}

export function countText(count: number): string {
  return number.format(count);
}

/** Formats a count with its noun, such as `1 view` or `2 views`. */
export function plural(count: number, noun: string, nouns = `${noun}s`): string {
  return `${countText(count)} ${count === 1 ? noun : nouns}`;
}

/** Formats the time elapsed since a timestamp, in a single unit. */
export function ageText(since: string): string {
  const seconds = Math.max(0, Math.round((Date.now() - Date.parse(since)) / 1000));
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7200) return `${Math.floor(seconds / 60)} min`;
  return seconds < 172_800 ? `${Math.floor(seconds / 3600)} h` : `${Math.floor(seconds / 86_400)} days`;
}

export function clockText(time: Date): string {
  return time.toLocaleTimeString("en-GB");
}

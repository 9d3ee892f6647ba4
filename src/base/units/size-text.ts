/**
 * Formats a byte count in binary units: `512 bytes`, `4.0 KiB`, `200.5 MiB`. The short style suits labels and chart
 * axes: `512 B`, `4 KiB`, `201 MiB`.
 *
 * The server sends this function's source to the browser, so it must not refer to anything outside itself.
 */
export function formatBytes(bytes: number, style: "long" | "short" = "long"): string {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  let unit = 0;
  let size = bytes;
  for (; size >= 1024 && unit < units.length - 1; unit++) size /= 1024;
  if (style === "long" && unit === 0) return bytes === 1 ? "1 byte" : `${bytes} bytes`;
  const isRounded = style === "short" && (size >= 100 || Number.isInteger(size));
  return `${isRounded ? Math.round(size) : size.toFixed(1)} ${units[unit]}`;
}

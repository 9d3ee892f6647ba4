import type { DashboardData } from "../data.ts";

/** A dashboard page at `#id`. Further segments, as in `#id/a/b`, are passed to `draw` as `parts`. */
export interface View {
  id: string;
  title: string;
  draw(container: HTMLElement, data: DashboardData, parts: readonly string[]): void;
}

import { symbols } from "./symbols.ts";

/**
 * Has the kernel kill this process when its parent exits. A process that is busy computing would not notice otherwise.
 */
export function endWith(parent: number): void {
  symbols().plasmid_end_with(parent);
}

/** A node in a value's preview tree. */
export interface PreviewNode {
  /** Property name or index in the parent. The root has none. */
  key?: string;
  type: string;
  /** The value as text, possibly truncated. */
  text?: string;
  /** Set if the value is a ref. */
  ref?: string;
  parts?: PreviewNode[];
  /** Number of omitted children. */
  more?: number;
}

/** Counts of an array's values in equal-width bins from `low` to `high`. */
export interface Histogram {
  low: number;
  high: number;
  counts: number[];
  /** Number of elements counted. Only finite ones are. */
  sample: number;
  /** Whether those are a random sample, which may lack the array's extremes. */
  isSample: boolean;
}

/** The fields of `ChannelReport` that the page uses. */
export interface ChannelSummary {
  name: string;
  capacity: number;
  mode: string;
  overflow: string;
  ended: boolean;
  ready: number;
  delayed: number;
  running: number;
  dropped: number;
  deadLetters: number;
  receivers: number;
  oldestMs?: number;
}

/** A truncated description of a value, for display in the web UI. */
export type Preview =
  /** `hasKeys` is set if one entry of the value can be looked up. */
  | { kind: "tree"; root: PreviewNode; hasKeys?: true }
  | {
      kind: "table";
      rows: number;
      /** Total number of columns, including omitted ones. */
      width: number;
      columns: string[];
      cells: string[][];
    }
  | { kind: "array"; type: string; shape: readonly number[]; first: string[]; histogram?: Histogram }
  /** The value cannot be decoded without its application's code. `lines` shows the encoded structure. */
  | { kind: "message"; reason: string; lines: string[] }
  /** `command` prints the value, and `type` is like `array, 3 elements`. For a string, `text` is its beginning. */
  | { kind: "too-large"; bytes: number; command?: string; type?: string; text?: string }
  /** No preview, because the value is on disk and loading it could push other objects out of memory. */
  | { kind: "on-disk" }
  /** The value is a decimal string, because JSON parsers round large integers. */
  | { kind: "counter"; value: string }
  | ({ kind: "channel" } & ChannelSummary)
  /** No preview, because the object is another shared structure, such as a lock, and holds no encoded value. */
  | { kind: "structure" };

import type { Noise } from "../compare/noise.ts";
import type { SavedComparison } from "../history/comparison-file.ts";
import type { Recording } from "../history/recording.ts";
import type { Trend } from "../history/trend.ts";

/** The data of the page. Missing results are absent, and the page names the command that measures them. */
export interface DashboardData {
  /** When the page was generated, in ISO 8601. */
  madeAt: string;
  recording?: Recording | undefined;
  comparison?: SavedComparison | undefined;
  trends: Trend[];
  noise: Noise;
}

import type { Noise } from "../compare/noise.ts";
import type { SavedComparison } from "../history/comparison-file.ts";
import type { Recording } from "../history/recording.ts";
import type { Trend } from "../history/trend.ts";

/** The data embedded in the dashboard. If a result is missing, the page shows the command that would measure it. */
export interface DashboardData {
  /** When the page was generated, in ISO 8601. */
  madeAt: string;
  recording: Recording;
  /** Whether `recording` is the run that the documentation quotes, because this checkout has none. */
  isPublished?: boolean;
  /** The run of the same kind before `recording`. */
  previous?: Recording | undefined;
  comparison?: SavedComparison | undefined;
  trends: Trend[];
  noise: Noise;
}

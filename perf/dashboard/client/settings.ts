import { type Environment, environmentOf, type Recording } from "../../history/recording.ts";
import { el, timeText } from "./elements.ts";

/** Formats the machine and the Bun version. */
export function whereOf({ machine, bun }: Environment): string {
  return `${machine}, Bun ${bun}`;
}

/** Renders a caption for each benchmark whose results were carried over from a run other than `current`. */
export function earlierRunNotes(recording: Recording, benches: readonly string[], current: Environment): HTMLElement[] {
  return [...new Set(benches)].flatMap(bench => {
    const environment = environmentOf(recording, bench);
    if (environment.at === current.at) return [];
    return [
      el(
        "p",
        { class: "caption" },
        `${bench} is from ${environment.at < current.at ? "an earlier" : "a later"} run: ${whereOf(environment)}. ${timeText(environment.at)}.`,
      ),
    ];
  });
}

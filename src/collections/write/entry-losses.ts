import { AutomaticNames } from "../../codec/automatic/names.ts";
import type { TypeOptions } from "../../codec/context.ts";
import { Encoder } from "../../codec/encoder.ts";
import { warnOfLosses } from "../../codec/graph/losses.ts";

/** What the codec may not preserve of a builder's current entry. The options match those of embedded messages. */
export class EntryLosses implements TypeOptions {
  readonly code = false;
  readonly plainErrors = true;
  /** The builder itself writes only instances and enumerable properties, none of which are optional. */
  readonly automatic: AutomaticNames = new AutomaticNames(true).force();
  readonly hintsClasses = true;
  readonly repairs = null;
  readonly suspects: Map<unknown, object> = new Map();
  /** Whether a message of the entry omitted unencodable parts. Finding them again is slow. */
  needsRepairs = false;
  #checker: Encoder | undefined;

  /** Warns about the suspects that the codec does not preserve, and forgets them. */
  check(value: unknown, path: string): void {
    this.#checker ??= new Encoder({ acceptReferences: true, automaticNames: true });
    const checker = this.#checker;
    checker.automatic.reset();
    if (this.needsRepairs) checker.repairs = checker.findRepairs(value);
    this.needsRepairs = false;
    checker.suspects = new Map(this.suspects);
    this.suspects.clear();
    warnOfLosses(checker, value, path);
    checker.repairs = null;
  }
}

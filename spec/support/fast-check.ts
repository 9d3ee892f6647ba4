/** fast-check with the seed of this run. By itself it prints its seed only for a failed assertion, not after a timeout or a crash. */
import * as fastCheck from "fast-check";
import { SEED } from "./random.ts";

fastCheck.configureGlobal({ seed: SEED });

/** Set by `verify:properties --runs`. A global setting would not override the numbers of the tests. */
const numRuns = Number(process.env.PLASMID_TEST_RUNS);

const assert = <T>(property: fastCheck.Property<T>, parameters?: fastCheck.Parameters<T>) =>
  fastCheck.assert(property, { ...parameters, numRuns });

const fc: typeof fastCheck = numRuns > 0 ? { ...fastCheck, assert } : fastCheck;

declare namespace fc {
  type Arbitrary<T> = fastCheck.Arbitrary<T>;
  type Command<Model extends object, Real> = fastCheck.Command<Model, Real>;
  type AsyncCommand<Model extends object, Real> = fastCheck.AsyncCommand<Model, Real>;
}

export default fc;

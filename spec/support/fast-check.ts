/** fast-check with the seed of this run. By itself it prints its seed only for a failed assertion, not after a timeout or a crash. */
import fc from "fast-check";
import { SEED } from "./random.ts";

fc.configureGlobal({ seed: SEED });

export { default } from "fast-check";

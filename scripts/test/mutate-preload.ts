/** Loads the mutant that mutate.ts has chosen in place of its source file. */
import { readFileSync } from "node:fs";
import { applyMutant, type Mutant } from "./mutants.ts";

const mutant = JSON.parse(process.env.PLASMID_TEST_MUTANT!) as Mutant;
const filter = new RegExp(`^${RegExp.escape(mutant.path)}$`);
const contents = applyMutant(readFileSync(mutant.path, "utf8"), mutant);
Bun.plugin({ name: "mutant", setup: ({ onLoad }) => void onLoad({ filter }, () => ({ contents, loader: "ts" })) });

/**
 * `bun spec/compat/record.ts COMMIT CHECKOUT` records the public surface of a release and the output of its programs. CHECKOUT is a built
 * checkout of COMMIT. The records change only when a release promises more.
 */
import { resolve } from "node:path";
import { FIRST_RELEASE, releaseOf } from "./releases.ts";
import { isPortable, outputFileOf, programsOf, runRecorded } from "./run.ts";
import { nodeExportsOf, SECTIONS, type Section, type Surface } from "./surface/index.ts";

/** The first release has no declarations that tell public members from internal ones. These classes have both. */
const FIRST_PUBLIC_MEMBERS: Record<string, string[]> = {
  Encoder: ["encode", "encodeInto"],
  Decoder: ["decode", "decodeFrom"],
  Draft: ["[Symbol.dispose]", "abort", "ref", "seal", "sealed", "view"],
  Subscription: ["[Symbol.asyncDispose]", "[Symbol.asyncIterator]", "next", "return"],
};

/** A switch for debugging the codec, one that a host sets for its own workers, and one for the specs. */
const INTERNAL_VARIABLES = ["PLASMID_CODEC_DEBUG", "PLASMID_TASK_WORKER", "PLASMID_TEST_TIMEOUTS"];

const [commit, given] = process.argv.slice(2);
if (given === undefined) throw new Error("usage: bun spec/compat/record.ts COMMIT CHECKOUT");
const release = releaseOf(commit);
const checkout = resolve(given);

const surface: Surface = {};
for (const section of release === FIRST_RELEASE ? (["exports"] as const) : (Object.keys(SECTIONS) as Section[])) {
  surface[section] = [...new Set(await SECTIONS[section](checkout))].sort();
}
surface.exports = surface.exports!.filter(isPublic);
if (release.isAtLeast("0.4")) surface.nodeExports = [...new Set(await nodeExportsOf(checkout))].filter(isPublic).sort();
surface.environment &&= surface.environment.filter(name => !INTERNAL_VARIABLES.includes(name));
await Bun.write(release.surfaceFile, `${JSON.stringify(surface, null, 1)}\n`);

for (const program of programsOf(release)) {
  const { code, stdout, stderr } = await runRecorded(release, program, checkout);
  if (code !== 0) throw new Error(`${program} failed: ${stderr}`);
  await Bun.write(outputFileOf(release, program), stdout);
  if (!isPortable(program)) continue;
  const onNode = await runRecorded(release, program, checkout, "node");
  if (onNode.code !== 0 || onNode.stdout !== stdout)
    throw new Error(`${program} differs on Node.js: ${onNode.stdout}${onNode.stderr}`);
}
process.exit(0);

function isPublic(fact: string): boolean {
  if (!fact.includes(" ")) return true;
  if (surface.declarations !== undefined) return surface.declarations.includes(fact.replace(/: \w+$/, ""));
  const [, owner = "", member = ""] = / (\w+)#(.*)/.exec(fact) ?? [];
  return FIRST_PUBLIC_MEMBERS[owner]?.includes(member) ?? true;
}

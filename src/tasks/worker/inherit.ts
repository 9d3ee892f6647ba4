import { PACKAGE_ROOT } from "../../base/package-root.ts";
import { resolveFrom } from "../../runtime/process.ts";
import { type Inherited, TASK_PROTOCOL } from "../protocol/messages.ts";

/** Replays the host's startup: runs its preloads, then changes to its working directory. */
export async function inherit(inherited: Inherited): Promise<void> {
  const { preloads, cwd, bunOptions, protocol = TASK_PROTOCOL, sharesPackage } = inherited;
  if (protocol !== TASK_PROTOCOL) {
    console.error(
      `This bundle uses task protocol ${TASK_PROTOCOL}, but its host uses ${protocol}. Use one release for both.`,
    );
    process.exit(1);
  }
  if (bunOptions !== undefined) process.env.BUN_OPTIONS = bunOptions;
  if (sharesPackage)
    (require("../../runtime/share-package.ts") as typeof import("../../runtime/share-package.ts")).sharePackage(
      PACKAGE_ROOT,
    );
  const start = process.cwd();
  for (const preload of preloads) {
    try {
      // bun-ignore TS100064: the workers of a compiled program get no preloads here.
      await import(resolveFrom(preload, start));
    } catch (error) {
      // Only warn: a preload that listens on a port or uses bun:test fails in a worker, and tasks rarely need it.
      const advice = "Skip what only the application needs if process.env.PLASMID_TASK_WORKER is set.";
      process.emitWarning(`The preload ${preload} failed in a worker: ${error}\n${advice}`, "PlasmidWarning");
    }
  }
  if (cwd !== undefined) process.chdir(cwd);
}

import { isAbsolute } from "node:path";
import { printable } from "../../base/text/printable.ts";
import { sweepStores } from "../../store/admin/sweep.ts";
import { type CommonOptions, collect, command, DIRECTORY_OPTION, JSON_OPTION, UsageError } from "../shared/command.ts";
import { print, printJson } from "../shared/output.ts";

interface Options extends CommonOptions {
  spill?: string[];
}

export const sweep = command("sweep", {
  usage: "[OPTION...]",
  summary: "remove files left behind by killed processes",
  about:
    'Removes files left behind by killed processes of this user: "last-close" stores that no process has open, ' +
    "and their spill directories. Other stores and open files are left alone. Opening a store also does part of " +
    "this cleanup.",
  examples: ["plasmid sweep", "plasmid sweep --spill /var/lib/plasmid/spill"],
})
  .option(...DIRECTORY_OPTION)
  .option("--spill <DIR>", "an additional spill directory to clean; can be repeated", collect)
  .option(...JSON_OPTION)
  .action(({ directory, spill = [], json }: Options) => {
    const relative = spill.find(path => !isAbsolute(path));
    if (relative !== undefined) throw new UsageError(`--spill needs an absolute path, not "${relative}"`);
    const { stores, spillDirectories } = sweepStores({ directory, spill });
    if (json) return printJson({ stores, spillDirectories });
    print(
      [...stores.map(printable), `${stores.length} stores and ${spillDirectories} spill directories removed`].join(
        "\n",
      ),
    );
  });

import { printable } from "../../base/text/printable.ts";
import { formatBytes } from "../../base/units/size-text.ts";
import { missingText, saveFile, writeSnapshot } from "../../snapshot/save.ts";
import { openMessages } from "../../store/store.ts";
import { Failure } from "../shared/command.ts";
import { isStream, writingFile } from "../shared/files.ts";
import { interruptible } from "../shared/interrupt.ts";
import { jsonText } from "../shared/output.ts";
import { showSnapshotProgress } from "../shared/progress.ts";
import { AS_IS, parseStoreArguments, type StoreOptions, storeCommand } from "../shared/store-options.ts";
import { contentsText } from "../shared/text.ts";

export const saveCommand = storeCommand("save", {
  usage: "[STORE] FILE",
  summary: "write a store to a file that survives a reboot",
  about:
    "Writes all named or pinned objects, the objects they contain, and all counters and channels to a file that " +
    "`plasmid load` can restore. Locks and rate limits are not saved. Objects reachable only through refs " +
    "in running processes are skipped, because they could not be found later. FILE is replaced atomically, and may " +
    "be - for standard output. Clients may use the store during the save, so the file is not a point-in-time snapshot. " +
    "The exit code is 1 if a name or message had to be left out because its data is lost.",
  examples: ["plasmid save main main.save", "plasmid save main - | zstd > main.save.zst"],
})
  .argument("[store]")
  .argument("[file]")
  .action(async (first: string | undefined, second: string | undefined, options: StoreOptions) => {
    const [name, file] = parseStoreArguments("FILE", first, second, options);
    const { directory, json } = options;
    using store = openMessages(name, { directory, ...AS_IS });
    const saved = await interruptible(async signal => {
      using progress = showSnapshotProgress(`saving ${name}`);
      const settings = { signal, onProgress: progress.update };
      if (!isStream(file)) return await saveFile(store, file, settings);
      return await writingFile(file, signal, writer => writeSnapshot(store, writer, settings));
    });
    // Print the summary to standard error, because standard output may be the saved file.
    const { bytes, skipped, missing = [] } = saved;
    const others = skipped === missing.length ? "" : `, without ${skipped - missing.length} that have no name`;
    const text = json
      ? jsonText(saved)
      : `${printable(name)}: ${contentsText(saved)} saved, ${formatBytes(bytes)}${others}`;
    process.stderr.write(`${text}\n`);
    if (missing.length > 0) throw new Failure(missingText(store, missing));
  });

import { formatBytes } from "../../base/size-text.ts";
import { saveCacheState } from "../../cache/saved-state.ts";
import { openMessages } from "../../store/store.ts";
import { saveStore } from "../../transfer/save.ts";
import { writingFile } from "../shared/files.ts";
import { interruptible } from "../shared/interrupt.ts";
import { jsonText, printable } from "../shared/output.ts";
import { showProgress } from "../shared/progress.ts";
import { AS_IS, parseStoreArguments, type StoreOptions, storeCommand } from "../shared/store-options.ts";
import { counted } from "../shared/text.ts";

interface Options extends StoreOptions {
  format1?: boolean;
  format2?: boolean;
}

export const save = storeCommand("save", {
  usage: "[STORE] FILE",
  summary: "write a store to a file that survives a reboot",
  about:
    "Writes all named or pinned objects, and the objects they contain, to a file that `plasmid load` can " +
    "restore. Objects reachable only through refs in running processes are skipped, because they could not be " +
    "found later. FILE may be - for standard output. Clients may use the store during the save, so the file is " +
    "not a point-in-time snapshot.",
  examples: ["plasmid save main main.save", "plasmid save main - | zstd > main.save.zst"],
})
  .argument("[store]")
  .argument("[file]")
  .option("--format-1", "convert the values to message format 1, so that release 0.2 can load the file")
  .option("--format-2", "write plain collections in message format 2, so that release 0.3 can load the file")
  .action(async (first: string | undefined, second: string | undefined, options: Options) => {
    const [name, file] = parseStoreArguments("FILE", first, second, options);
    const { directory, json, format1, format2 } = options;
    using store = openMessages(name, { directory, ...AS_IS });
    const { used, diskBytes } = store.stats();
    const saved = await interruptible(signal =>
      writingFile(file, signal, async writer => {
        using _ = showProgress(`saving ${name}`, () => ({ bytes: writer.position, of: used + diskBytes }));
        return await saveStore(store, writer, format1 ? 1 : format2 ? 2 : undefined, () => saveCacheState(store));
      }),
    );
    // Print the summary to standard error, because standard output may be the saved file.
    const { objects, bytes, left } = saved;
    const others = left === 0 ? "" : `, without ${left} that have no name`;
    const text = json
      ? jsonText(saved)
      : `${printable(name)}: ${counted(objects, "object")} saved, ${formatBytes(bytes)}${others}`;
    process.stderr.write(`${text}\n`);
  });

import { sizeText } from "../../base/size-text.ts";
import { openMessages } from "../../store/store.ts";
import { saveStore } from "../../transfer/save.ts";
import { command, DIRECTORY_OPTION, JSON_OPTION, STORE_OPTION } from "../frame/command.ts";
import { writingFile } from "../frame/files.ts";
import { interruptible } from "../frame/interrupt.ts";
import { jsonText, printable } from "../frame/printable.ts";
import { Progress } from "../frame/progress.ts";
import { type StoreOptions, storeAnd } from "../frame/store-options.ts";
import { countOf } from "../frame/text.ts";

export const save = command("save", {
  usage: "[STORE] FILE",
  summary: "write a store to a file, which survives a restart",
  about:
    "Writes all objects that have a name or a pin, and those that they contain. `plasmid load` makes a store of the file. Objects of which only " +
    "running programs have refs are left out, because nobody could find them later. FILE may be - for the standard output. Programs may use the " +
    "store meanwhile; each object is saved as it is when its turn comes.",
  examples: ["plasmid save main main.save", "plasmid save main - | zstd > main.save.zst"],
})
  .argument("[store]")
  .argument("[file]")
  .option(...STORE_OPTION)
  .option(...DIRECTORY_OPTION)
  .option(...JSON_OPTION)
  .action(async (first: string | undefined, second: string | undefined, options: StoreOptions) => {
    const [name, file] = storeAnd("FILE", first, second, options);
    const { directory, json } = options;
    using store = openMessages(name, { directory, mustExist: true, convert: false });
    const { used, diskBytes } = store.stats();
    const saved = await interruptible(signal =>
      writingFile(file, signal, async writer => {
        using _ = new Progress(`saving ${name}`, () => ({ bytes: writer.position, of: used + diskBytes }));
        return await saveStore(store, writer);
      }),
    );
    // The standard output may be the file.
    const { objects, bytes, left } = saved;
    const others = left === 0 ? "" : `, without ${left} that have no name`;
    const text = json ? jsonText(saved) : `${printable(name)}: ${countOf(objects)} saved, ${sizeText(bytes)}${others}`;
    process.stderr.write(`${text}\n`);
  });

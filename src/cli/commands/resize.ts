import { printable } from "../../base/text/printable.ts";
import { formatBytes } from "../../base/units/size-text.ts";
import { Store } from "../../store/store.ts";
import { print, printJson } from "../shared/output.ts";
import { parseStoreArguments, type StoreOptions, storeCommand } from "../shared/store-options.ts";

export const resize = storeCommand("resize", {
  usage: "[STORE] SIZE",
  summary: "raise the capacity of a store that is in use",
  about:
    "Raises the capacity of a store. Clients keep running, and those waiting for space resume. A store can grow " +
    "to 16 times its initial capacity or to 8 GiB, whichever is larger. One that started above 8 GiB can grow " +
    "to 128 GiB, or to twice its initial capacity rounded up to a power of two if that is more. It cannot shrink.",
  examples: ["plasmid resize main 2GiB"],
})
  .argument("[store]")
  .argument("[size]")
  .action((first: string | undefined, second: string | undefined, options: StoreOptions) => {
    const [name, size] = parseStoreArguments("SIZE", first, second, options);
    const { directory, json } = options;
    using store = Store.open(name, { directory, mustExist: true });
    store.resize(size);
    const { capacity, maxObjects } = store.stats();
    if (json) printJson({ name, capacity, maxObjects });
    else print(printable(`${name}: ${formatBytes(capacity)}, for up to ${maxObjects} objects`));
  });

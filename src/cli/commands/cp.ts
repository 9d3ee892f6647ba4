import { ObjectCopier } from "../../copy/copy-objects.ts";
import { deadCopyOf, ObjectRef } from "../../object/ref.ts";
import { inspectorOf } from "../../store/access.ts";
import type { PutOptions } from "../../store/options.ts";
import { openMessages, type Store } from "../../store/store.ts";
import { parseTarget } from "../../store/target.ts";
import { WITHOUT_COPY } from "../../store/wait/wait-options.ts";
import { command, DIRECTORY_OPTION, Failure, JSON_OPTION, UsageError } from "../shared/command.ts";
import { interruptible } from "../shared/interrupt.ts";
import { print, printJson } from "../shared/output.ts";
import { showProgress } from "../shared/progress.ts";
import { type StoreOptions, storeNameOf } from "../shared/store-options.ts";
import { objectLabel } from "../shared/text.ts";

interface Options extends StoreOptions {
  to?: string;
  as?: string;
  replace?: true;
  pin?: boolean;
}

export const cp = command("cp", {
  usage: "NAME... --to STORE",
  summary: "copy objects to another store",
  about:
    "Copies objects, and the objects they contain, from one store to another. Pins are not copied: a copy stays as long as it has its name, and one without a name is pinned.",
  examples: [
    "plasmid cp models/latest --store main --to backup",
    "plasmid cp config --store main --to main --as config/old",
  ],
})
  .argument("<name...>")
  .option("--store <NAME>", "the store to copy from (default: PLASMID_STORE)")
  .option("--to <STORE>", "the store to copy to, which must exist")
  .option("--as <NAME>", "the name of the copy, when copying one object (default: the same name)")
  .option("--replace", "rebind the name if it is already taken")
  .option("--pin", "keep the copies until they are unpinned or removed")
  .option("--no-pin", "let a full store evict the copies")
  .option(...DIRECTORY_OPTION)
  .option(...JSON_OPTION)
  .action(async (names: string[], options: Options) => {
    const { directory, to, as, replace, pin } = options;
    if (to === undefined) throw new UsageError("cp needs --to STORE");
    if (as !== undefined && names.length > 1) throw new UsageError("--as needs exactly one NAME");
    const source = storeNameOf(options);
    using from = openMessages(source, { directory, mustExist: true, convert: source === to });
    using target = openMessages(to, { directory, mustExist: true });
    let bytes = 0;
    using _ = showProgress(`copying to ${to}`, () => ({ bytes }));
    const created: ObjectRef[] = [];
    await interruptible(async signal => {
      signal.addEventListener("abort", () => {
        for (const ref of created) target.free(ref);
      });
      for (const name of names) {
        const object = parseTarget(from, name);
        const ref = typeof object === "string" ? refOf(from, object) : object;
        const info = inspectorOf(from).objectInfo(ref);
        if (info?.structure !== undefined)
          throw new Failure(`${objectLabel(info)} belongs to its store, and cannot be copied`);
        const newName = as ?? (typeof object === "string" ? object : info?.name);
        const copier = new ObjectCopier<ObjectRef>(
          from,
          { sharesParts: false },
          {
            async copy({ ref: copied, message: { inband, buffers }, contained, loss }) {
              // Fail if a contained object is unreadable. Unlike a save, a copy can be retried once it is available.
              if (loss !== undefined) throw loss;
              bytes += buffers.reduce((sum, { byteLength }) => sum + byteLength, inband.byteLength);
              const binding: PutOptions = copied.equals(ref)
                ? { name: newName, replace, pin: pin ?? (newName === undefined || "name") }
                : {};
              return await target.putAsync({ inband, buffers, references: contained }, { ...binding, ...WITHOUT_COPY });
            },
            dead: deadCopyOf,
            isShared: () => true,
          },
        );
        const { key: copy } = await copier.copy(ref, false);
        // Remember the copy, so that Ctrl-C can remove it. Skip this with --replace: the old object cannot be restored.
        if (!replace) created.push(ObjectRef.parse(copy.toString()));
        if (options.json) printJson({ name: newName, ref: copy.toString() });
        else if (newName === undefined) print(copy.toString());
      }
    });
  });

/** Returns the ref of a named object. @throws ObjectNotFoundError */
function refOf(store: Store, name: string): ObjectRef {
  // If `find` returns nothing, try to lease the object, because `lease` throws an error that says why it is missing.
  return store.find(name) ?? (store.lease(name).use(() => store.find(name)) as ObjectRef);
}

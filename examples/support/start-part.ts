import { spawn } from "node:child_process";
import { once } from "node:events";
import type { Store } from "plasmid-store";

/** Whether `startPart` has started this process. */
export const isPart: boolean = process.env.EXAMPLE_PART !== undefined;

/**
 * Runs an exported function of a module in a new process, passing the store's name followed by `args`. Resolves when
 * the process exits. This keeps each example in one file; an application starts its processes in any way it likes.
 *
 * On macOS and Windows, and with PLASMID_BACKEND=memory, stores are private to one process, so the function runs in
 * this process instead.
 */
export async function startPart<A extends string[]>(
  store: Store,
  { url }: ImportMeta,
  part: (store: string, ...args: A) => Promise<void>,
  ...args: A
): Promise<void> {
  if (!store.shared) return await part(store.name, ...args);
  const argumentList = [store.name, ...args].map(text => JSON.stringify(text)).join();
  // The IPC channel closes when this process exits, which makes the child exit too.
  const script = `process.on("disconnect", () => process.exit());
    const parts = await import(${JSON.stringify(url)});
    await parts.${part.name}(${argumentList});
    process.exit();`;
  const env = { ...process.env, EXAMPLE_PART: part.name };
  const child = spawn(process.execPath, ["-e", script], { env, stdio: ["ignore", "inherit", "inherit", "ipc"] });
  await once(child, "exit");
  if (child.exitCode) throw new Error(`${part.name} exited with code ${child.exitCode}`);
}

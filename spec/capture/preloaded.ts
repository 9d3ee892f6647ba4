import { expect } from "bun:test";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { runProgram, temporaryFolder, well } from "../support/program.ts";

/** The environment of a program in `directory` that uses the preload. Bun finds the preload in its bunfig.toml. */
export function preloaded(directory: string): NodeJS.ProcessEnv {
  return {
    ...process.env,
    PLASMID_CAPTURE_CACHE: join(directory, "cache"),
    ...(process.versions.bun === undefined && {
      NODE_OPTIONS: `${process.env.NODE_OPTIONS} --import=plasmid-store/capture`,
    }),
  };
}

/** Runs main.ts of these files in a project whose bunfig.toml preloads plasmid-store/capture. */
export async function runPreloaded(files: Record<string, string>): Promise<string> {
  using folder = temporaryFolder("capture");
  mkdirSync(join(folder.path, "node_modules", "dependency"), { recursive: true });
  symlinkSync(root, join(folder.path, "node_modules", "plasmid-store"));
  const all = {
    "bunfig.toml": 'preload = ["plasmid-store/capture"]',
    "package.json": '{ "type": "module" }',
    "receive.ts": `import { decode } from "plasmid-store/codec";
      export const receive = (hex: string): any => decode(Uint8Array.fromHex(hex), { code: true });`,
    "send.ts": `import { encode } from "plasmid-store/codec";
      /** Encodes a value, decodes it in a process without the preload, and applies an expression to it there. */
      export function send(value: unknown, expression: string): string {
        const hex = encode(value, { code: true }).toHex();
        const program = \`import { receive } from "./receive.ts"; const v = receive("\${hex}"); console.log(JSON.stringify(\${expression}));\`;
        const flags = process.versions.bun ? ["--config=/dev/null"] : [];
        const env = { ...process.env, NODE_OPTIONS: ${JSON.stringify(process.env.NODE_OPTIONS ?? "")} };
        const { stdout, stderr } = Bun.spawnSync([process.execPath, ...flags, "-e", program], { cwd: import.meta.dir, env });
        return (stdout.toString() + stderr.toString()).trim();
      }`,
    ...files,
  };
  for (const [path, text] of Object.entries(all)) {
    mkdirSync(dirname(join(folder.path, path)), { recursive: true });
    writeFileSync(join(folder.path, path), text);
  }
  const { stdout, ...ended } = await runProgram(join(folder.path, "main.ts"), folder.path, preloaded(folder.path));
  expect(ended).toEqual(well);
  return stdout.trim();
}

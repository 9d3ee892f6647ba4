import { existsSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { run } from "../../scripts/command.ts";

/**
 * Returns the variables of a user who has `node`, the latest npm with an empty cache in `directory`, and no Bun.
 * Whatever `npm test` has passed down is unset.
 */
export async function environmentWithoutBun(
  node: string,
  directory: string,
): Promise<Record<string, string | undefined>> {
  const tools = join(directory, "latest-npm");
  const { code, output } = await run(["npm", "install", "--no-audit", "--no-fund", "--prefix", tools, "npm@latest"]);
  if (code !== 0) throw new Error(`the latest npm cannot be installed:\n${output}`);
  const others = process.env.PATH!.split(delimiter).filter(path => !existsSync(join(path, "bun")));
  const inherited = Object.keys(process.env).filter(name => /^npm_(?!config_registry$)/.test(name));
  return {
    ...Object.fromEntries(inherited.map(name => [name, undefined])),
    PATH: [join(tools, "node_modules", ".bin"), dirname(node), ...others].join(delimiter),
    npm_config_cache: join(directory, "npm-cache"),
  };
}

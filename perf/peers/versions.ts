import { run } from "../../scripts/command.ts";
import { NEWEST_NODE } from "../../scripts/node/install.ts";

const PACKAGES = [
  "msgpackr",
  "lmdb",
  "cbor-x",
  "@msgpack/msgpack",
  "seroval",
  "devalue",
  "piscina",
  "tinypool",
  "bullmq",
  "ioredis",
];

/** Returns the versions of the installed libraries and servers that Plasmid is compared with, by name. */
export async function installedVersions(): Promise<Record<string, string>> {
  const versions: Record<string, string> = { "Node.js": NEWEST_NODE };
  for (const name of PACKAGES) {
    try {
      versions[name] = (await Bun.file(Bun.resolveSync(`${name}/package.json`, import.meta.dir)).json()).version;
    } catch {
      // The package is not installed. Its benchmark rows already report that.
    }
  }
  const redis = await run(["redis-server", "--version"]).catch(() => undefined);
  const version = /v=([\d.]+)/.exec(redis?.output ?? "")?.[1];
  if (version !== undefined) versions.Redis = version;
  return versions;
}

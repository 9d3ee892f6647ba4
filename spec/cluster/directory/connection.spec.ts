import { expect, test } from "bun:test";
import { Script } from "../../../src/cluster/directory/connection.ts";
import { startDirectory, withoutDirectory } from "../../support/directory.ts";
import { join } from "./join.ts";

const append = (text: string) => new Script(`return redis.call('RPUSH', KEYS[1], '${text}')`);

test.skipIf(withoutDirectory)("a new script runs before a cached one that is sent after it", async () => {
  await using server = await startDirectory();
  await using node = await join(server.url);
  const connection = await node.openConnection();
  using _ = { [Symbol.dispose]: () => connection.close() };
  const run = (script: Script) => connection.run(script, ["log"], []);
  const [cached, fresh] = [append("cached"), append("new")];
  await run(cached);
  await Promise.all([run(fresh), run(cached)]);
  expect(await server.command("LRANGE", "log", "0", "-1")).toEqual(["cached", "new", "cached"]);

  await server.command("SCRIPT", "FLUSH");
  expect(await run(cached)).toBe(4);
});

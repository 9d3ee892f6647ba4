import { expect, test } from "bun:test";
import { connect, createServer, type Server, type Socket } from "node:net";
import type { Script } from "../../../src/cluster/directory/connection.ts";
import * as allScripts from "../../../src/cluster/directory/scripts.ts";
import { DIRECTORY_REPLY_TIMEOUT_MS } from "../../../src/cluster/timeouts.ts";
import { type DirectoryServer, startDirectory, withoutDirectory } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import { join, patiently, someNode } from "./join.ts";

type Moment = "request" | "reply";

const faults: Record<string, (server: DirectoryServer) => Promise<unknown>> = {
  "killed and restarted": async server => {
    await server.kill();
    await server.start();
  },
  frozen: async server => {
    server.freeze();
    await Bun.sleep(DIRECTORY_REPLY_TIMEOUT_MS + 200);
    server.resume();
  },
  emptied: server => server.command("FLUSHALL"),
};

// batches.spec.ts interrupts the scripts that work through the fields of a node. RIVAL only reads.
const { BATCH: _batch, LIST: _list, READ: _read, PURGE: _purge, RIVAL: _rival, ...scripts } = allScripts;

/** The way of one node to the directory. The first request or reply of one script causes a fault, and waits for its end. */
class FaultProxy implements Disposable {
  readonly url: string;
  /** Resolves when the fault is over; undefined before the fault. */
  fault: Promise<unknown> | undefined;
  readonly #listener: Server;
  readonly #sockets = new Set<Socket>();

  constructor(server: DirectoryServer, script: Script, moment: Moment, cause: () => Promise<unknown>) {
    this.url = `${server.url}-proxy`;
    this.#listener = createServer(node => {
      const directory = connect(server.socket);
      let requests = "";
      let isCalled = false;
      const forward = (from: Socket, to: Socket, kind: Moment) => {
        let delay: Promise<unknown> = Promise.resolve();
        this.#sockets.add(from);
        from.on("error", () => undefined);
        from.on("close", () => void delay.then(() => to.end()));
        from.on("data", bytes => {
          if (kind === "request" && !isCalled) requests += bytes;
          // The first call of a script on each connection has its source.
          isCalled ||= requests.includes(script.text);
          if (isCalled && kind === moment && this.fault === undefined) {
            this.fault = cause();
            delay = this.fault;
          }
          void delay.then(() => to.write(bytes));
        });
      };
      forward(node, directory, "request");
      forward(directory, node, "reply");
    }).listen(`${server.socket}-proxy`);
  }

  /** Ends all connections. */
  cut(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  [Symbol.dispose](): void {
    this.#listener.close();
    this.cut();
  }
}

/** Takes a node through a life that needs every script. The other node must see each of its steps. */
async function live(server: DirectoryServer, proxy: FaultProxy): Promise<void> {
  await using other = await patiently(() => join(server.url));
  await patiently(() => other.publish("other", "of the other"));
  const sees = (name: string, ref: string | undefined, holders: number) =>
    until(() =>
      patiently(async () => (await other.lookUp(name)) === ref && (await other.holders("1")).length === holders),
    );

  const self = someNode();
  const returned = Promise.withResolvers<void>();
  await using node = await patiently(() => join(proxy.url, { node: self, onReturned: returned.resolve }));
  for (const name of ["kept", "ended"]) await patiently(() => node.publish(name, "own"));
  node.addCopies(["1"]);
  await sees("ended", "own", 1);
  expect(await patiently(() => node.lookUp("other"))).toBe("of the other");
  await until(async () => (await patiently(() => node.holders("1"))).length === 1);
  proxy.cut();
  await returned.promise;
  await node.unpublish("ended");
  node.dropCopies(["1"]);
  await sees("ended", undefined, 0);
  await sees("kept", "own", 0);
  await node.close();
  await proxy.fault;
  await sees("kept", undefined, 0);
  await sees("other", "of the other", 0);
}

for (const [name, fault] of Object.entries(faults)) {
  test.skipIf(withoutDirectory).concurrent(
    `the nodes' entries are right after the directory is ${name} before or after each command`,
    async () => {
      const outcomeOf = async (script: Script, moment: Moment) => {
        await using server = await startDirectory();
        using proxy = new FaultProxy(server, script, moment, () => fault(server));
        await live(server, proxy);
        expect(proxy.fault).toBeDefined();
      };
      const runs = Object.entries(scripts).flatMap(([command, script]) =>
        (["request", "reply"] as const).map(moment =>
          outcomeOf(script, moment).then(
            () => [],
            error => [`${moment} of ${command}: ${error.stack}`],
          ),
        ),
      );
      expect((await Promise.all(runs)).flat()).toEqual([]);
    },
    60_000,
  );
}

import { describe, expect, test } from "bun:test";
import { DirectoryUnavailableError } from "../../../src/base/errors.ts";
import { selfSigned, withoutOpenssl } from "../../support/certificate.ts";
import { startDirectory, withoutDirectory } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import { join } from "./join.ts";

/** The user of a cluster needs exactly these commands and keys. */
const COMMANDS =
  "+hello +auth +select +ping +eval +evalsha +subscribe +unsubscribe +publish +exists +del +get +set +incr +pexpire +hget +hset +hdel +hexists " +
  "+pttl +smembers +sismember +sadd +srem +rpush +lrange +ltrim +sscan +unlink";
const rules = (cluster: string) => `on >secret ~plasmid:${cluster}:* &plasmid:${cluster}:* ${COMMANDS}`.split(" ");

describe.skipIf(withoutDirectory)("access to the directory", () => {
  test("an ACL user without PTTL can still publish and look up", async () => {
    await using server = await startDirectory();
    const port = await server.startOnPort("--port");
    await server.command("ACL", "SETUSER", "one", ...rules("one"), "-pttl");
    await using node = await join(`redis://one:secret@127.0.0.1:${port}`, { cluster: "one" });
    await node.publish("name", "ref");
    expect(await node.lookUp("name")).toBe("ref");
  });

  test("an ACL user with the keys of one cluster can use that cluster and no other", async () => {
    await using server = await startDirectory();
    const port = await server.startOnPort("--port");
    await server.command("ACL", "SETUSER", "one", ...rules("one"));
    const url = `redis://one:secret@127.0.0.1:${port}`;
    await using a = await join(url, { cluster: "one" });
    await using b = await join(url, { cluster: "one" });
    const waiting = b.waitFor("name");
    await a.publish("name", "ref");
    expect(await waiting).toBe("ref");
    await b.publish("name", "other", { replace: true });
    a.addCopies(["1", "2"]);
    a.dropCopies(["2"]);
    await until(async () => (await b.holders("1")).length === 1);
    await until(() => a.nodes().length === 2);
    await b.unpublish("name");
    expect(await a.lookUp("name")).toBeUndefined();
    const error = await join(url, { cluster: "two" }).catch(error => error);
    expect(error).toBeInstanceOf(DirectoryUnavailableError);
    expect(error.message).toContain("does not permit the commands that a cluster needs: see its ACL (NOPERM)");
  });

  test.skipIf(withoutOpenssl)("a TLS connection needs a certificate that the node trusts", async () => {
    await using server = await startDirectory();
    const { key, certificate, text } = selfSigned(server.folder);
    const files = ["--tls-cert-file", certificate, "--tls-key-file", key, "--tls-auth-clients", "no"];
    const port = await server.startOnPort("--tls-port", "--requirepass", "secret", ...files);
    const url = `rediss://default:secret@localhost:${port}`;
    await using a = await join(url, { tls: { ca: text } });
    await a.publish("name", "ref");
    expect(await a.lookUp("name")).toBe("ref");
    expect(await join(url).catch(error => error)).toBeInstanceOf(DirectoryUnavailableError);
  });
});

import { describe, expect, test } from "bun:test";
import { DirectoryUnavailableError } from "../../../src/base/errors.ts";
import { Script } from "../../../src/cluster/directory/connection.ts";
import { Connector, type DirectoryAddress } from "../../../src/cluster/directory/connector.ts";
import { replyError } from "../../../src/cluster/directory/failure.ts";
import { type DirectUrl, parseDirectoryUrl } from "../../../src/cluster/directory/url.ts";
import { DIAGNOSIS_TIMEOUT_MS, DIRECTORY_REPLY_GRACE_MS } from "../../../src/cluster/timeouts.ts";
import { issue, selfSigned, withoutOpenssl } from "../../support/certificate.ts";
import { type DirectoryServer, freePort, startDirectory, withoutDirectory } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import { join } from "./join.ts";
import { TestSentinel } from "./sentinel.ts";

const PASSWORD = "hunter2";
const at = (port: number, scheme = "redis", host = "127.0.0.1") => `${scheme}://default:${PASSWORD}@${host}:${port}`;
const resolve = async () => ["127.0.0.1"];

async function messageOf(failing: Promise<unknown>): Promise<string> {
  const error = await failing.catch(error => error);
  expect(error).toBeInstanceOf(DirectoryUnavailableError);
  expect(error).toMatchObject({ name: "DirectoryUnavailableError", code: "ERR_PLASMID_DIRECTORY_UNAVAILABLE" });
  expect(JSON.stringify([(error as Error).stack, error])).not.toContain(PASSWORD);
  return (error as Error).message;
}

const failure = (url: string, options: Partial<DirectoryAddress> = {}) => messageOf(join(url, { resolve, ...options }));

/** A server that answers whatever it receives with `reply`. */
function answering(reply: (request: string) => string) {
  const data = (socket: Bun.Socket, request: Buffer) => void socket.end(reply(request.toString()));
  return Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data } });
}

// Not concurrent: these servers run in this process, and cannot reply while other tests start processes.
describe("a failed connection names its cause", () => {
  test("nothing listens", async () => {
    expect(await failure(at(freePort()))).toContain("connection refused");
    expect(await failure(`redis+unix://${import.meta.path}.sock`)).toContain("the socket does not exist");
  });

  test.each([
    ["DNS_ENOTFOUND", "its host name is unknown"],
    ["DNS_ETIMEOUT", "the lookup of its host name failed"],
  ])("the resolver reports %s", async (code, message) => {
    const resolve = () => Promise.reject(Object.assign(new Error(), { code }));
    expect(await failure(at(1, "redis", "directory.test"), { resolve })).toContain(message);
  });

  test.each(["redis", "rediss"])("%s:// leads to a web server", async scheme => {
    using server = answering(() => "HTTP/1.1 400 Bad Request\r\n\r\n");
    expect(await failure(at(server.port, scheme))).toContain("is not a Redis or Valkey server");
  });

  test("a process that was busy during the diagnosis reads the reply before it reports a timeout", async () => {
    using server = answering(request => {
      if (request === "PING\r\n") Bun.sleepSync(DIAGNOSIS_TIMEOUT_MS + 2 * DIRECTORY_REPLY_GRACE_MS);
      return "HTTP/1.1 400 Bad Request\r\n\r\n";
    });
    expect(await failure(at(server.port))).toContain("is not a Redis or Valkey server");
  });

  test("protected mode, which no connection from this machine can trigger", async () => {
    using server = answering(() => "-DENIED Redis is running in protected mode because protected mode is enabled\r\n");
    expect(await failure(at(server.port))).toContain("is in protected mode");
  });

  test("a reply that echoes the login is not quoted", async () => {
    using server = answering(request => `-ERR what is ${request.replaceAll("\r\n", " ")}\r\n`);
    expect(await failure(at(server.port))).toContain("refused the login");
  });

  test("retries share one diagnosis", async () => {
    let pings = 0;
    using server = answering(request => {
      if (request === "PING\r\n") pings++;
      return "";
    });
    const connector = new Connector({ url: at(server.port) }, "");
    for (let i = 0; i < 3; i++) expect(await messageOf(connector.open())).toContain("closed the connection");
    expect(pings).toBe(1);
  });
});

describe.skipIf(withoutDirectory).concurrent("a server that cannot be used is explained", () => {
  test.each([
    ["does not have the database that the URL names", 2, ["--databases", "2"]],
    ["is too old", 0, ["--rename-command", "HELLO", ""]],
    ["rejected the user or password", 0, ["--requirepass", "other"]],
  ])("%s", async (message, database, args) => {
    await using server = await startDirectory(...args);
    const url = `redis+unix://default:${PASSWORD}@${server.socket}?db=${database}`;
    expect(await failure(url)).toContain(message);
  });

  test("Redis Cluster", async () => {
    await using server = await startDirectory();
    const port = await server.startOnPort("--port", "--cluster-enabled", "yes");
    for (const path of ["", "/1"]) expect(await failure(at(port) + path)).toContain("is part of a Redis Cluster");
  });

  test("a frozen server", async () => {
    await using server = await startDirectory();
    const port = await server.startOnPort("--port");
    server.freeze();
    expect(await failure(at(port))).toContain("does not reply: timed out");
  });

  test("maxclients", async () => {
    await using server = await startDirectory();
    const port = await server.startOnPort("--port");
    const only = await new Connector({ url: at(port) }, "").open();
    await only.command(["CONFIG", "SET", "maxclients", "1"]);
    expect(await failure(at(port))).toContain("has reached its maxclients");
    only.close();
  });

  test("a replica is refused before any write", async () => {
    await using server = await startDirectory();
    await server.command("REPLICAOF", "127.0.0.1", String(freePort()));
    expect(await messageOf(new Connector({ url: server.url }, "").open())).toContain("is a replica");
  });

  test("sentinels and data servers are not mistaken for each other", async () => {
    await using server = await startDirectory();
    const port = await server.startOnPort("--port");
    await using sentinel = await TestSentinel.start(port);
    expect(await failure(at(sentinel.port))).toContain("is a sentinel, not a data server");
    expect(await failure(`${at(port, "redis+sentinel")}/main`)).toContain("is a data server, not a sentinel");
    expect(await failure(`${at(sentinel.port, "redis+sentinel")}/other`)).toContain("does not monitor the primary");
  });

  test("a missing ACL right is named", async () => {
    await using server = await startDirectory();
    await server.command("ACL", "SETUSER", "default", "resetkeys", "resetchannels", "-hset");
    const connection = await new Connector({ url: server.url }, "p:").open();
    const run = (call: string) => messageOf(connection.run(new Script(`local a = 1\nredis.call(${call})`), [], []));
    expect(await messageOf(connection.command(["HSET", "p:a", "b", "c"]))).toContain("Add +hset to");
    expect(await messageOf(connection.command(["GET", "p:a"]))).toContain("Add ~p:* to");
    expect(await run("'HSET', 'p:a', 'b', 'c'")).toContain("Add +hset to");
    expect(await run("'GET', 'p:a'")).toContain("Add ~p:* to");
    expect(await run("'PUBLISH', 'p:a', 'b'")).toContain("Add &p:* to");
    expect(await messageOf(connection.subscribe("p:a", () => {}))).toContain("Add &p:* to");
    connection.close();
  });

  test("any other error is quoted", async () => {
    await using server = await startDirectory();
    const connection = await new Connector({ url: server.url }, "").open();
    expect(await messageOf(connection.command(["NOTHING", PASSWORD]))).toMatch(/unknown command .NOTHING/);
    connection.close();
  });
});

test.each([
  ["READONLY", "@user_script:9: @user_script: 9: -READONLY You can't write against a read only replica."],
  ["OOM", "@user_script:9: @user_script: 9: -OOM command not allowed when used memory > 'maxmemory'."],
  ["WRONGTYPE", "@user_script:9: WRONGTYPE Operation against a key holding the wrong kind of value"],
  ["NOPERM", "@user_script:9: @user_script: 9: The user executing the script can't run this command or subcommand"],
  ["ERR", "@user_script:9: user_script:9: attempt to compare nil with number"],
])("%s is recognized in a script's error from Redis 6.2", (code, text) => {
  const { server } = parseDirectoryUrl("redis://host") as DirectUrl;
  expect(replyError(server, `ERR Error running script (call to f_0a): ${text}`, { prefix: "" }).reply).toBe(code);
});

describe.skipIf(withoutDirectory || withoutOpenssl).concurrent("TLS", () => {
  /** Restarts the server with a certificate for directory.test. It requires client certificates, as by default. */
  async function withTls(server: DirectoryServer, days?: number) {
    const authority = selfSigned(server.folder);
    const { key, certificate } = issue(authority, "directory.test", days);
    const files = ["--tls-cert-file", certificate, "--tls-key-file", key, "--tls-ca-cert-file", authority.certificate];
    const port = await server.startOnPort("--tls-port", ...files);
    const own = issue(authority, "node.test");
    const tls = { ca: authority.text, client: { certFile: own.certificate, keyFile: own.key } };
    return { port, url: at(port, "rediss", "directory.test"), tls };
  }

  test("each fault of a certificate is named", async () => {
    await using server = await startDirectory();
    await using other = await startDirectory();
    const { port, url, tls } = await withTls(server);
    await using node = await join(url, { tls, resolve });
    expect(node.isAvailable).toBe(true);
    expect(await failure(url, { tls: { client: tls.client } })).toContain("from an unknown authority");
    expect(await failure(at(port, "rediss", "other.test"), { tls })).toContain("a certificate for another name");
    expect(await failure(at(port, "rediss"), { tls })).toContain("a certificate for another name");
    expect(await failure(url, { tls: { ca: tls.ca } })).toContain("requires a client certificate");
    const { key: keyFile, certificate: certFile } = selfSigned(other.folder);
    const foreign = { ca: tls.ca, client: { certFile, keyFile } };
    expect(await failure(url, { tls: foreign })).toContain("rejected the client certificate");
    const mismatched = { ca: tls.ca, client: { ...tls.client, keyFile } };
    expect(await failure(url, { tls: mismatched })).toContain("TLS files, which are not valid");
    expect(await failure(at(port))).toContain("expects TLS");
  });

  test("an expired certificate", async () => {
    await using server = await startDirectory();
    const { url, tls } = await withTls(server, 0);
    const connector = new Connector({ url, tls, resolve }, "");
    await until(() => connector.open().then(connection => Boolean(connection.close()), Boolean));
    expect(await failure(url, { tls })).toContain("has an expired certificate");
  });

  test("a port without TLS", async () => {
    await using server = await startDirectory();
    expect(await failure(at(await server.startOnPort("--port"), "rediss"))).toContain("does not use TLS");
  });
});

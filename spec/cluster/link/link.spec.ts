import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { createServer } from "node:net";
import { AbortedError, NodeUnavailableError, VersionError } from "../../../src/base/errors.ts";
import { LinkClient } from "../../../src/cluster/link/link-client.ts";
import { LinkServer } from "../../../src/cluster/link/link-server.ts";
import { Logins } from "../../../src/cluster/link/logins.ts";
import { HELLO_PATH, INTRODUCTION, newNonce, proveHello } from "../../../src/cluster/link/protocol.ts";
import { DecodeError, encode } from "../../../src/codec/index.ts";
import { decodeMessage, encodeMessage, MAX_MESSAGE_BYTES } from "../../../src/rpc/encoding.ts";
import { useClock } from "../../../src/runtime/time/clock.ts";
import { realClock } from "../../../src/runtime/time/real-clock.ts";
import { OWN_RELEASE } from "../../../src/tasks/protocol/release.ts";
import { selfSigned, withoutOpenssl } from "../../support/certificate.ts";
import { outputOf } from "../../support/child-output.ts";
import { holdTimers } from "../../support/held-timers.ts";
import { temporaryFolder } from "../../support/program.ts";
import { timeoutsEnv } from "../../support/timeouts.ts";
import { GUEST, HOME, LinkNode, SECRET } from "./link-node.ts";

const failure = (work: Promise<unknown>) =>
  work.then(
    () => undefined,
    (error: Error & { code: string }) => error,
  );

async function refusalOf(response: Response): Promise<[status: number, code: string]> {
  const { error } = (await response.json()) as { error: { code: string } };
  return [response.status, error.code];
}

describe("messages", () => {
  test("a node sends any value of the codec, and the receiver knows the sender", async () => {
    await using home = await LinkNode.start();
    const link = home.client({ peer: HOME });
    const message = { refs: new Uint32Array([1, 2, 3]), at: 7, names: new Map([["größe", 1n]]) };
    expect(await link.request("POST", "/echo?a=b c&größe", message)).toEqual(message);
    expect(await link.request("POST", "/echo")).toBeUndefined();
    expect(home.accepted).toEqual([
      [GUEST, message],
      [GUEST, undefined],
    ]);
  });

  test("concurrent requests share one login", async () => {
    await using home = await LinkNode.start();
    let logins = 0;
    const { link } = home;
    const hello = link.hello.bind(link);
    link.hello = body => {
      logins++;
      return hello(body);
    };
    const client = home.client();
    const answers = await Promise.all(Array.from({ length: 200 }, (_, i) => client.request("POST", "/echo", i)));
    expect(answers).toEqual(Array.from({ length: 200 }, (_, i) => i));
    expect(logins).toBe(1);
  });

  test("a message of the maximum size arrives, and a larger one is not sent", async () => {
    await using home = await LinkNode.start();
    const overhead = encodeMessage(new Uint8Array(MAX_MESSAGE_BYTES - 100)).length - (MAX_MESSAGE_BYTES - 100);
    const largest = new Uint8Array(MAX_MESSAGE_BYTES - overhead).fill(7);
    const link = home.client();
    expect(
      Buffer.compare((await link.request("POST", "/echo", largest, { timeoutMs: 60_000 })) as Uint8Array, largest),
    ).toBe(0);
    await expect(link.request("POST", "/echo", new Uint8Array(MAX_MESSAGE_BYTES))).rejects.toThrow(RangeError);
    home.work = () => new Uint8Array(MAX_MESSAGE_BYTES);
    expect(await failure(link.request("POST", "/echo", 1))).toMatchObject({ code: "ERR_PLASMID_SERVER" });
  });

  test("a message that contains code is refused, and the code does not run", () => {
    const message = encode({ code: new Function("globalThis.wasRun = true") }, { code: true });
    expect(() => decodeMessage(message)).toThrow(DecodeError);
    expect(globalThis).not.toHaveProperty("wasRun");
  });

  test("an error of the other node keeps its code", async () => {
    await using home = await LinkNode.start();
    const error = await failure(home.client().request("POST", "/nothing", 1));
    expect(error).toMatchObject({ name: "LinkError", code: "ERR_PLASMID_ROUTE" });
  });
});

describe("login", () => {
  test("a node with another secret is refused", async () => {
    await using home = await LinkNode.start();
    const error = await failure(home.client({ secret: "a secret of another cluster" }).request("POST", "/echo", 1));
    expect(error).toBeInstanceOf(NodeUnavailableError);
    expect(error!.message).toContain("does not have the secret of this cluster");
    expect(home.accepted).toEqual([]);
  });

  test("a server that cannot prove that it knows the secret is refused", async () => {
    await using home = await LinkNode.start();
    const { link } = home;
    // This server cannot check the proof, so it accepts every node.
    home.link = Object.assign(Object.create(link), {
      hello: () =>
        encodeMessage({
          version: 1,
          node: HOME,
          nonce: "0".repeat(32),
          login: "0".repeat(32),
          proof: "0".repeat(64),
        }),
    });
    const error = await failure(home.client().request("POST", "/echo", 1));
    expect(error!.message).toContain("does not have the secret of this cluster");
  });

  test("an unexpected node at the address is detected", async () => {
    await using home = await LinkNode.start();
    const error = await failure(home.client({ peer: GUEST }).request("POST", "/echo", 1));
    expect(error!.message).toContain(`Node ${HOME} is at`);
  });

  test.each([
    [{ version: 1 }, "0.8 or earlier (sharing number 0)"],
    [{ version: INTRODUCTION.version + 1, release: "7.0.0" }, `7.0.0 (sharing number ${OWN_RELEASE.sharing + 1})`],
  ])("a login with %j is refused, and the error names both releases", (other, release) => {
    const hello = { ...other, node: GUEST, nonce: newNonce() };
    const body = encodeMessage({ ...hello, proof: proveHello(SECRET, hello) });
    const logIn = () => new LinkServer({ node: HOME, secret: SECRET }).hello(body);
    expect(logIn).toThrow(VersionError);
    expect(logIn).toThrow(`${GUEST} has release ${release}, which cannot work with release ${OWN_RELEASE.release}`);
  });

  test("another release with the same sharing number logs in", () => {
    const hello = { ...INTRODUCTION, release: "7.0.0", node: GUEST, nonce: newNonce() };
    const body = encodeMessage({ ...hello, proof: proveHello(SECRET, hello) });
    expect(decodeMessage(new LinkServer({ node: HOME, secret: SECRET }).hello(body))).toMatchObject({ node: HOME });
  });

  test("a connection survives a restart of either side", async () => {
    await using home = await LinkNode.start();
    const link = home.client();
    expect(await link.request("POST", "/echo", 1)).toBe(1);
    home.restart();
    expect(await Promise.all([2, 3, 4].map(i => link.request("POST", "/echo", i)))).toEqual([2, 3, 4]);
    expect(await home.client().request("POST", "/echo", 5)).toBe(5);
    home.restart({ secret: "the secret has changed" });
    expect((await failure(link.request("POST", "/echo", 6)))!.message).toContain("does not have the secret");
  });

  test("an invalid login message is refused", async () => {
    await using home = await LinkNode.start();
    const bodies = [
      new Uint8Array(0),
      new Uint8Array([1]),
      encodeMessage(null),
      encodeMessage({ node: HOME }),
      encodeMessage("x"),
    ];
    for (const body of bodies) {
      const response = await fetch(home.address + HELLO_PATH, {
        method: "POST",
        body: body as Uint8Array<ArrayBuffer>,
      });
      expect(await refusalOf(response)).toEqual([401, "ERR_PLASMID_LINK"]);
    }
    const large = await fetch(home.address + HELLO_PATH, { method: "POST", body: "x".repeat(2000) });
    expect(large.status).toBe(413);
  });

  test("a login expires after an hour idle, or 10 s after a hello that no request follows", () => {
    let now = 0;
    using _ = useClock({ ...realClock, now: () => now });
    const logins = new Logins();
    logins.begin("a", GUEST, "key");
    now = 10_001;
    expect(logins.find("a")).toBeUndefined();
    logins.begin("b", GUEST, "key");
    logins.use(logins.find("b")!);
    now += 3_600_000;
    expect(logins.find("b")?.node).toBe(GUEST);
    // New logins, which anybody can repeat, cannot end this one.
    for (let i = 0; i < 1000; i++) logins.begin(`new ${i}`, GUEST, "key");
    expect(logins.find("b")?.node).toBe(GUEST);
    expect(logins.find("new 0")).toBeUndefined();
    now += 1;
    expect(logins.find("b")).toBeUndefined();
  });
});

describe("signed requests", () => {
  /** Sends a request as the core's threads do. */
  const send = (home: LinkNode, path: string, headers: Record<string, string>, init: RequestInit = {}) =>
    fetch(home.address + path, { ...init, headers });

  test("a request without a signature is refused before its body is read", async () => {
    await using home = await LinkNode.start();
    const unknown = `${GUEST} ${"0".repeat(32)} 1 ${"0".repeat(64)}`;
    const wrong: Record<string, string>[] = [{}, { "plasmid-link": "x" }, { "plasmid-link": unknown }];
    for (const headers of wrong) {
      const response = await send(home, "/echo", headers, { method: "POST", body: "x" });
      expect(await refusalOf(response)).toEqual([401, "ERR_PLASMID_LINK"]);
    }
  });

  test("a signature is valid for one request, and requests may arrive in any order", async () => {
    await using home = await LinkNode.start();
    const link = home.client();
    const signed = [];
    for (const name of ["a", "b", "c"])
      signed.push([`/bytes/${name}?x=1`, await link.headers("GET", `/bytes/${name}?x=1`)] as const);
    for (const [path, headers] of signed.toReversed()) expect((await send(home, path, headers)).status).toBe(200);
    for (const [path, headers] of signed) expect((await send(home, path, headers)).status).toBe(401);
    expect(home.accepted.map(([, name]) => name)).toEqual(["c", "b", "a"]);
  });

  test("a captured request cannot be replayed or modified, even after a restart", async () => {
    await using home = await LinkNode.start();
    const link = home.client();
    const headers = await link.headers("GET", "/bytes/a");
    expect((await send(home, "/bytes/b", headers)).status).toBe(401);
    expect((await send(home, "/bytes/a?x", headers)).status).toBe(401);
    expect((await send(home, "/bytes/a", headers, { method: "HEAD" })).status).toBe(401);
    const [node, login, counter, signature] = headers["plasmid-link"]!.split(" ");
    const changed = { "plasmid-link": [node, login, Number(counter) + 1, signature].join(" ") };
    expect((await send(home, "/bytes/a", changed)).status).toBe(401);
    const other = { "plasmid-link": [HOME, login, counter, signature].join(" ") };
    expect((await send(home, "/bytes/a", other)).status).toBe(401);
    expect((await send(home, "/bytes/a", headers)).status).toBe(200);
    expect((await send(home, "/bytes/a", headers)).status).toBe(401);
    const unused = await link.headers("GET", "/bytes/a");
    home.restart();
    expect((await send(home, "/bytes/a", unused)).status).toBe(401);
    expect(home.accepted).toEqual([[GUEST, "a"]]);
  });

  test("a modified request body or response is detected", async () => {
    await using home = await LinkNode.start();
    const { link } = home;
    const verify = link.verify.bind(link);
    link.verify = (request, body) => verify(request, Uint8Array.from([...body, 0]));
    expect(await failure(home.client().request("POST", "/echo", 1))).toMatchObject({ code: "ERR_PLASMID_LINK" });
    link.verify = verify;
    const answer = link.answer.bind(link);
    link.answer = (request, message) => ({ ...answer(request, message), body: encodeMessage(2) });
    const error = await failure(home.client().request("POST", "/echo", 1));
    expect(error!.message).toContain("is not signed by that node");
  });

  test("requestText() returns a request that any HTTP client can send", async () => {
    await using home = await LinkNode.start();
    const { host, port, text } = await home.client().requestText("GET", "/bytes/a b?from=0");
    expect([host, port]).toEqual(["127.0.0.1", home.port]);
    const { promise, resolve } = Promise.withResolvers<string>();
    using socket = await Bun.connect({ hostname: host, port, socket: { data: (_, data) => resolve(data.toString()) } });
    socket.write(text);
    expect(await promise).toStartWith("HTTP/1.1 200 OK");
    expect(home.accepted).toEqual([[GUEST, "a b"]]);
  });
});

describe("connections", () => {
  test("a request to a silent node fails at its timeout or with its signal", async () => {
    const silent = createServer(() => {});
    await new Promise<void>(resolve => silent.listen(0, "127.0.0.1", resolve));
    const link = new LinkClient(`http://127.0.0.1:${(silent.address() as AddressInfo).port}`, {
      node: GUEST,
      secret: SECRET,
    });
    // Neither the timeout of the login nor the default of a request can end these requests.
    using _timers = holdTimers(1000);
    const error = await failure(link.request("POST", "/echo", 1, { timeoutMs: 200 }));
    expect(error).toBeInstanceOf(NodeUnavailableError);
    expect(error!.message).toContain("does not answer in time");
    const reason = new Error("enough");
    const aborted = await failure(link.request("POST", "/echo", 1, { signal: AbortSignal.timeout(100) }));
    expect(aborted).toBeInstanceOf(AbortedError);
    const already = await failure(link.request("POST", "/echo", 1, { signal: AbortSignal.abort(reason) }));
    expect(already!.cause).toBe(reason);
    silent.close();
  });

  test("an already aborted request sends nothing and causes no unhandled rejection", async () => {
    const silent = createServer(() => connections++);
    let connections = 0;
    await new Promise<void>(resolve => silent.listen(0, "127.0.0.1", resolve));
    const loginMs = 700;
    const address = `http://127.0.0.1:${(silent.address() as AddressInfo).port}`;
    const client = JSON.stringify(require.resolve("../../../src/cluster/link/link-client.ts"));
    const program = `
      import { LinkClient } from ${client};
      const link = new LinkClient("${address}", { node: "${GUEST}", secret: "${SECRET}" });
      const signal = AbortSignal.abort();
      for (const call of [link.request("POST", "/echo", 1, { signal }), link.open("GET", "/bytes/a", signal)])
        console.log(await call.catch(error => error.name));
      // The login continues, and fails after the request has ended.
      console.log(await link.request("POST", "/echo", 1, { timeoutMs: 50 }).catch(error => error.name));
      await Bun.sleep(${loginMs + 200});`;
    const env = { ...process.env, ...timeoutsEnv({ loginMs }) };
    const child = Bun.spawn([process.execPath, "-e", program], { env, stdio: ["ignore", "pipe", "pipe"] });
    const { stdout: output, stderr: errors } = await outputOf(child);
    expect([output, errors, await child.exited]).toEqual(["AbortedError\nAbortedError\nNodeUnavailableError\n", "", 0]);
    expect(connections).toBe(1);
    silent.close();
  });

  test("a message that exceeds its timeout fails, and the next one works", async () => {
    await using home = await LinkNode.start();
    const link = home.client();
    home.work = () => new Promise(() => {});
    expect((await failure(link.request("POST", "/echo", 1, { timeoutMs: 200 })))!.message).toContain("in time");
    home.work = message => message;
    expect(await link.request("POST", "/echo", 2)).toBe(2);
  });

  test("a request to a stopped node fails", async () => {
    const home = await LinkNode.start();
    const link = home.client();
    expect(await link.request("POST", "/echo", 1)).toBe(1);
    await home[Symbol.asyncDispose]();
    expect(await failure(link.request("POST", "/echo", 2))).toBeInstanceOf(NodeUnavailableError);
  });

  test("requests between nodes ignore HTTP_PROXY", async () => {
    await using home = await LinkNode.start();
    const requests: string[] = [];
    using proxy = Bun.serve({
      hostname: "127.0.0.1",
      port: 0,
      fetch(request) {
        requests.push(request.url);
        return new Response();
      },
    });
    const client = JSON.stringify(require.resolve("../../../src/cluster/link/link-client.ts"));
    const program = `
      import { LinkClient } from ${client};
      const link = new LinkClient("${home.address}", { node: "${GUEST}", secret: "${SECRET}" });
      console.log(await link.request("POST", "/echo", "direct"));`;
    const child = Bun.spawn([process.execPath, "-e", program], {
      env: { ...process.env, HTTP_PROXY: `http://127.0.0.1:${proxy.port}`, NO_PROXY: "", no_proxy: "" },
      stdio: ["ignore", "pipe", "inherit"],
    });
    expect((await outputOf(child)).stdout).toBe("direct\n");
    expect(requests).toEqual([]);
  });

  test.skipIf(withoutOpenssl)("a TLS connection works only with a certificate that the node trusts", async () => {
    using folder = temporaryFolder("link");
    const { key, text } = selfSigned(folder.path);
    await using home = await LinkNode.start({}, { tls: { key: readFileSync(key, "utf8"), cert: text } });
    const address = `https://localhost:${home.port}`;
    const link = new LinkClient(address, { node: GUEST, secret: SECRET, authority: text });
    expect(link.isEncrypted).toBe(true);
    expect(await link.request("POST", "/echo", 1)).toBe(1);
    const response = await link.open("GET", "/bytes/a", AbortSignal.timeout(5000));
    expect([response.status, await response.text()]).toEqual([200, "a"]);
    const stranger = new LinkClient(address, { node: GUEST, secret: SECRET });
    expect(await failure(stranger.request("POST", "/echo", 1))).toBeInstanceOf(NodeUnavailableError);
  });
});

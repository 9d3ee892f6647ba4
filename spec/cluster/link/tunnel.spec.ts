import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { LinkClient } from "../../../src/cluster/link/link-client.ts";
import { FrameKind, FrameReader, frameOf } from "../../../src/cluster/link/signed-frames.ts";
import { LinkError } from "../../../src/rpc/link-error.ts";
import { selfSigned, withoutOpenssl } from "../../support/certificate.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import { GUEST, LinkNode, SECRET } from "./link-node.ts";

/** Sends messages until the client uses a tunnel. */
async function openTunnel(home: LinkNode, client: LinkClient): Promise<void> {
  const before = home.inTunnels;
  await until(async () => {
    await client.send("/echo", "hello");
    return home.inTunnels > before;
  });
  home.accepted.length = 0;
}

test("messages of all sizes share one connection, and each gets its own answer", async () => {
  await using home = await LinkNode.start();
  using client = home.client();
  await openTunnel(home, client);
  home.work = async message => {
    await Bun.sleep(((message as Uint8Array).length % 3) * 5);
    return message;
  };
  const messages = [0, 1, 7, 1000, 70_000, 5_000_000, 20_000_000].map(size => new Uint8Array(size).fill(size % 251));
  const answers = await Promise.all(messages.map(message => client.send("/echo", message)));
  for (const [i, answer] of answers.entries()) expect(Buffer.compare(answer as Uint8Array, messages[i]!)).toBe(0);
  expect(home.accepted.map(([peer]) => peer)).toEqual(messages.map(() => GUEST));
});

test("an error of the other node arrives with its code, and the tunnel stays open", async () => {
  await using home = await LinkNode.start();
  using client = home.client();
  await openTunnel(home, client);
  const { inTunnels } = home;
  home.work = () => {
    throw new LinkError("ERR_PLASMID_TEST", "no");
  };
  await expect(client.send("/echo", 1)).rejects.toMatchObject({ code: "ERR_PLASMID_TEST", message: "no" });
  home.work = message => message;
  expect(await client.send("/echo", 2)).toBe(2);
  expect(home.inTunnels).toBe(inTunnels + 2);
});

test("a message gets its reply even if the tunnel closes, and a new tunnel is opened", async () => {
  await using home = await LinkNode.start();
  using client = home.client();
  await openTunnel(home, client);
  home.work = async message => {
    await Bun.sleep(50);
    return message;
  };
  const answer = client.send("/echo", "kept");
  await until(() => home.accepted.length > 0);
  home.stopping.abort();
  expect(await answer).toBe("kept");
  home.stopping = new AbortController();
  home.restart();
  await openTunnel(home, client);
});

test.skipIf(withoutOpenssl)("a tunnel works with TLS", async () => {
  using folder = temporaryFolder("channel");
  const { key, text: cert } = selfSigned(folder.path);
  await using home = await LinkNode.start({}, { tls: { key: readFileSync(key, "utf8"), cert } });
  using client = new LinkClient(`https://localhost:${home.port}`, { node: GUEST, secret: SECRET, authority: cert });
  await openTunnel(home, client);
  expect(await client.send("/echo", 1)).toBe(1);
});

test("a frame can arrive in pieces, and a tampered, foreign or oversized frame is refused", () => {
  const key = "ab".repeat(32);
  const frames = [0, 5, 3000].map((size, i) => ({
    kind: FrameKind.REQUEST,
    number: i + 1,
    body: new Uint8Array(size).fill(i),
  }));
  const bytes = Buffer.concat(frames.map(frame => frameOf(key, frame)));
  for (const size of [1, 7, 48, 49, 1000, bytes.length]) {
    const reader = new FrameReader(key);
    const found = [];
    for (let at = 0; at < bytes.length; at += size) found.push(...reader.read(bytes.subarray(at, at + size)));
    expect(found).toEqual(frames);
  }
  const [, second] = frames as [(typeof frames)[0], (typeof frames)[0]];
  const frame = frameOf(key, second);
  for (let at = 4; at < frame.length; at++) {
    const changed = frame.slice();
    changed[at]! ^= 1;
    expect(() => [...new FrameReader(key).read(changed)]).toThrow(LinkError);
  }
  expect(() => [...new FrameReader("cd".repeat(32)).read(frame)]).toThrow(LinkError);
  const long = frame.slice();
  new Uint32Array(long.buffer, 0, 1)[0] = 2 ** 31;
  expect(() => [...new FrameReader(key).read(long)]).toThrow(LinkError);
});

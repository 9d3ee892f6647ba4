import { expect, test } from "bun:test";
import { download } from "../../../src/cluster/objects/fetching/download.ts";
import { chunksOf } from "../../../src/cluster/objects/serving/chunks.ts";
import { CHUNK_BYTES } from "../../../src/native/layout.ts";
import { ptr } from "../../../src/runtime/core/ffi.ts";
import { nodeAccessOf } from "../../../src/store/access.ts";
import { cleanUpAfterEach, freshStore } from "../../store/fresh.ts";

cleanUpAfterEach();

test.each([0, CHUNK_BYTES])("a download over TLS from byte %d fills each destination", async from => {
  const store = freshStore();
  const views = [100, CHUNK_BYTES + 7, 3, CHUNK_BYTES].map(length => new Uint8Array(new ArrayBuffer(length)));
  const bytes = views.reduce((sum, { length }) => sum + length, 0);
  const payload = Uint8Array.from({ length: bytes }, (_, i) => 1 + (i % 251));
  const body = [...chunksOf([payload], from)].flatMap(chunk => [chunk, nodeAccessOf(store).checksum(chunk)]);
  const link = { isEncrypted: true, open: async () => new Response(Buffer.concat(body)) };
  const destinations = views.map(view => ({ address: ptr(view), bytes: view.length }));
  const wanted = { id: "", slot: 0, format: 1, from, bytes, destinations };
  expect(await download(store, { linkTo: () => link } as never, "", wanted, new AbortController().signal)).toBe(bytes);
  expect(Buffer.concat(views).equals(payload.fill(0, 0, from))).toBe(true);
});

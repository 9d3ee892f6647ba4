/**
 * Receives payloads. Arguments: the transport, its address (a store, URL or path) and the count. Responds to each
 * payload with the time from the start of the transfer until every page was read. To learn of a new payload, it waits
 * on the store (Plasmid), on a subscription (Redis) or for an IPC message (all other transports).
 */
import type { Store } from "../../../src/index.ts";
import { openLmdb } from "../../peers/lmdb.ts";
import { type Arrival, type Notice, sumOfPages, type Transport } from "../../peers/transports.ts";
import { openStore } from "../../run/bench.ts";
import { respond } from "../../run/child.ts";
import { nowNs } from "../../run/limits.ts";

const [transport, address, count] = process.argv.slice(2) as [Transport, string, string];

function arrivalOf(startNs: number, bytes: Uint8Array): Arrival {
  const sum = sumOfPages(bytes);
  return { ns: nowNs() - startNs, sum };
}

type Read = (notice: Notice) => Uint8Array | Promise<Uint8Array>;

async function receiveOn(read: Read, notice: Notice): Promise<void> {
  respond(arrivalOf(notice.startNs, await read(notice)));
}

/** Runs until the sender closes the channel. */
async function untilClosed(): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  process.on("disconnect", resolve);
  respond("ready");
  await promise;
}

async function onNotice(read: Read): Promise<void> {
  process.on("message", message => void receiveOn(read, message as Notice));
  await untilClosed();
}

const receive: Record<Transport, () => Promise<void>> = {
  async plasmid() {
    using store = openStore(address);
    respond("ready");
    for (let i = 0; i < Number(count); i++) respond(await readFromStore(store, `handed/${i}`));
  },
  async redis() {
    const [client, subscriber] = [new Bun.RedisClient(address), new Bun.RedisClient(address)];
    await Promise.all([client.connect(), subscriber.connect()]);
    const read = async () => (await client.getBuffer("handed"))!;
    await subscriber.subscribe("notice", message => void receiveOn(read, JSON.parse(message)));
    await untilClosed();
    subscriber.close();
    client.close();
  },
  async lmdb() {
    const database = await openLmdb(address);
    await onNotice(({ length }) => {
      database.resetReadTxn();
      // LMDB reuses its buffer, so stale bytes may follow the value.
      return database.getBinaryFast("handed")!.subarray(0, length);
    });
    await database.close();
  },
  async file() {
    const mapped = Bun.mmap(address);
    await onNotice(({ length }) => mapped.subarray(0, length));
  },
  ipc: () => onNotice(({ bytes }) => bytes!),
};

async function readFromStore(store: Store, name: string): Promise<Arrival> {
  const { startNs, bytes } = await store.get<{ startNs: number; bytes: Uint8Array }>(name);
  return arrivalOf(startNs, bytes);
}

await receive[transport]();
process.exit(0);

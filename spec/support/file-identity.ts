// Edits what a store's file records about itself. The offsets are those of csrc/segment/layout/layout.h.
import { readFileSync, statSync, writeFileSync } from "node:fs";

const [MAX_CLIENTS, CLIENTS_AT, BIRTH, RECORD_BYTES, RECORD_FILE] = [36, 48, 276, 192, 12];
const PEER_PIN_TTL = 21268;

/** Makes a copy look as if it had got the inode number of its original. */
export function recordOwnInode(file: string): void {
  const segment = readFileSync(file);
  const inode = Number(BigInt.asUintN(32, statSync(file, { bigint: true }).ino));
  for (let i = 0; i < segment.readUInt32LE(MAX_CLIENTS); i++) {
    const at = segment.readUInt32LE(CLIENTS_AT) + i * RECORD_BYTES + RECORD_FILE;
    if (segment.readUInt32LE(at) !== 0) segment.writeUInt32LE(inode, at);
  }
  writeFileSync(file, segment);
}

/** Makes it look as if the store's last process could not read the file's birth time. */
export function forgetBirth(file: string): void {
  writeFileSync(file, readFileSync(file).fill(0, BIRTH, BIRTH + 4));
}

/** Keeps the pins of a node's killed server from expiring, as if the next server started in time. */
export function prolongPeerPins(file: string): void {
  const segment = readFileSync(file);
  if (segment.readUInt32LE(PEER_PIN_TTL) !== 0) segment.writeUInt32LE(2 ** 32 - 1, PEER_PIN_TTL);
  writeFileSync(file, segment);
}

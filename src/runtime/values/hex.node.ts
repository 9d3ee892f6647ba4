export const toHex = (bytes: Uint8Array): string =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("hex");

export const fromHex = (digits: string): Uint8Array => new Uint8Array(Buffer.from(digits, "hex"));

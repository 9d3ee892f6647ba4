export const toHex = (bytes: Uint8Array): string => bytes.toHex();

/** The digits must be valid: the variant for Node.js does not check them. */
export const fromHex = (digits: string): Uint8Array => Uint8Array.fromHex(digits);

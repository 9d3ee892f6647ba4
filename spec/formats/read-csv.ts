import { type Chunks, chunksIn, openInput } from "../../src/formats/chunks.ts";
import { type CollectionRequest, readCollection } from "../../src/formats/read-collection.ts";

export type Request = Partial<CollectionRequest>;

export async function readValue(input: string | Uint8Array | Chunks, request: Request) {
  const chunks = typeof input === "string" || input instanceof Uint8Array ? chunksIn(Buffer.from(input)) : input;
  return await readCollection(await openInput(chunks), {
    as: "list",
    key: undefined,
    path: undefined,
    sorted: false,
    format: "csv",
    source: "input",
    option: (name, value) => `--${name}${value === undefined ? "" : ` ${value}`}`,
    howToRead: format => `use ${format}`,
    howToConvert: () => "convert it",
    ...request,
  });
}

export async function read(input: string | Uint8Array, request: Request = {}): Promise<unknown[]> {
  return [...((await readValue(input, request)).value as Iterable<unknown>)];
}

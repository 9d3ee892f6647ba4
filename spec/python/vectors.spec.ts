import { expect } from "bun:test";
import { NPM_DATA } from "../../perf/codec/npm-data.ts";
import { decode, encode } from "../../src/codec/index.ts";
import { corpus, generator, INTERESTING } from "../codec/corpus.ts";
import { overflowingValues } from "../codec/repetitive-samples.ts";
import { freshVectors, keptVectors, meaning, type Vector } from "../codec/vectors.ts";
import { seeded } from "../support/random.ts";
import { pythonTest, runPython } from "./python.ts";

/** Reads each message, and encodes its value again with the Python package. */
const RECODE = `
import json
from plasmid_store._decoder import Decoder
from plasmid_store._encoder import Encoder

for line in sys.stdin:
    vector = json.loads(line)
    buffers = [np.frombuffer(bytes.fromhex(text), np.uint8) for text in vector.get("buffers", ())]
    try:
        value = Decoder(bytes.fromhex(vector["bytes"]), buffers).decode()
        encoder = Encoder()
        answer = {"bytes": encoder.encode(value).hex()}
        answer["buffers"] = [data.tobytes().hex() for data in encoder.buffers]
    except DecodeError as error:
        answer = {"error": str(error)}
    print(json.dumps(answer))
`;

type Answer = Pick<Vector, "bytes" | "buffers"> & { error?: string };

async function recode(vectors: readonly Pick<Vector, "bytes" | "buffers">[]): Promise<Answer[]> {
  const stdin = vectors.map(({ bytes, buffers }) => `${JSON.stringify({ bytes, buffers })}\n`).join("");
  const lines = (await runPython(RECODE, { stdin })).split("\n");
  expect(lines.length).toBe(vectors.length);
  return lines.map(line => JSON.parse(line) as Answer);
}

/** Vectors that Python can read but writes differently. */
const changed = new Map([
  ["Buffer", "a Uint8Array"],
  ["DataView", "an ArrayBuffer"],
  ["filled array with holes", "undefined for holes"],
  ["holes", "undefined for holes"],
  ["filled object without prototype", "an ordinary object"],
  ["shaped objects without prototype", "ordinary objects"],
  ["packed Set", "in another order"],
  ["resizable ArrayBuffer", "not resizable"],
  ["view that follows its buffer", "not resizable"],
  ["views of one buffer", "a buffer each"],
  ["views of parts of a buffer", "a buffer each"],
  ["out of band", "a buffer each"],
]);

pythonTest("every vector is read and written again, or is refused with its path", async () => {
  const vectors = [...keptVectors(), ...freshVectors()];
  const answers = await recode(vectors);
  let same = 0;
  for (const [i, { name, value }] of vectors.entries()) {
    const answer = answers[i]!;
    if (answer.error !== undefined) {
      expect([name, answer.error]).toEqual([name, expect.stringMatching(/^\$\S*: (an?|code|keys|code:) /)]);
    } else if (!changed.has(name)) {
      expect([name, meaning(answer)]).toEqual([name, value]);
      same++;
    }
  }
  expect(same).toBeGreaterThan(60);
});

pythonTest(
  "real data is read, and so are messages with more shapes and strings than the tables hold",
  async () => {
    const values = [...overflowingValues(), ...(await Promise.all(Object.values(NPM_DATA).map(({ make }) => make())))];
    const answers = await recode(values.map(value => ({ bytes: encode(value).toHex() })));
    for (const [i, { bytes, error }] of answers.entries()) {
      expect(error).toBeUndefined();
      expect(JSON.stringify(decode(Uint8Array.fromHex(bytes))) === JSON.stringify(values[i])).toBe(true);
    }
  },
  60_000,
);

pythonTest(
  "damaged messages give a value or a DecodeError",
  seeded(11, async seed => {
    const random = generator(seed);
    const messages = await corpus();
    const mutants = Array.from({ length: 3000 }, () => {
      const bytes = messages[random() % messages.length]!.slice(0, 2000);
      bytes[random() % bytes.length] = INTERESTING[random() % INTERESTING.length]!;
      bytes[random() % bytes.length] = random();
      return { bytes: bytes.toHex() };
    });
    const refused = (await recode(mutants)).filter(({ error }) => error !== undefined).length;
    expect(refused).toBeGreaterThan(500);
    expect(refused).toBeLessThan(2990);
  }),
  30_000,
);

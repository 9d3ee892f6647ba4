import { expect, test } from "bun:test";
import { join } from "node:path";
import { FIRST_NODE, installNode, NODE_VERSIONS } from "../../scripts/node/install.ts";
import { standardDecoder } from "../../src/runtime/values/text-decoder.ts";
import { outputOf } from "../support/child-output.ts";
import { decodeAll } from "./decode-all.ts";

const expected = decodeAll(standardDecoder);
/** Only Node.js reads these characters, which IBM added to EUC-JP. */
const IBM_ADDITIONS = [..."¢£¬"].map(character => [`${character}  `, "\ufffd  "]);

test.each([FIRST_NODE, ...NODE_VERSIONS])(
  "Node.js %s decodes each character as Bun does, or finds it invalid",
  async version => {
    const command = [await installNode(version), join(import.meta.dir, "decode-all.ts"), "print"];
    const { stdout } = await outputOf(Bun.spawn(command, { stdout: "pipe", stderr: "pipe" }));
    const decoded = JSON.parse(stdout) as typeof expected;
    for (const [encoding, lines] of Object.entries(expected)) {
      const different = decoded[encoding]!.flatMap((text, i) => (text === lines[i] ? [] : [[text, lines[i]!]]));
      const garbled = different.filter(([text]) => !text!.includes("\ufffd"));
      expect({ encoding, garbled: garbled.slice(0, 20) }).toEqual({
        encoding,
        garbled: encoding === "euc-jp" ? IBM_ADDITIONS : [],
      });
    }
  },
  120_000,
);

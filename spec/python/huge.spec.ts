import { expect } from "bun:test";
import { cleanUpAfterEach, freshStore } from "../store/fresh.ts";
import { hasMemoryForHuge } from "../support/shared-memory.ts";
import { pythonTest, runPython } from "./python.ts";

cleanUpAfterEach();

pythonTest.if(hasMemoryForHuge)(
  "a message of more than 2 GiB is read back, and one of 4 GiB is refused",
  async () => {
    const program = `
store = Store.open(name)
size = 2**31 + 5
ref = store.put(["x" * size, "end"])
text, end = store.get(ref)
say([len(text) == size, end])
del text
try:
    store.put("x" * 2**32)
except EncodeError as error:
    say(error)
`;
    expect(
      (await runPython(program, freshStore({ capacity: "2200MiB" }).name, { timeoutMs: 280_000 })).split("\n"),
    ).toEqual(["[True, 'end']", expect.stringContaining("4 GiB or more")]);
  },
  600_000,
);

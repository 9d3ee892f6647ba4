import { expect, test } from "bun:test";
import { failure } from "../../src/native/failure.ts";
import { COMPILER, ERROR_CODES, evaluate, FUNCTIONS, type Signature } from "../native/header.ts";
import { python, pythonTest, runPython } from "./python.ts";

test.skipIf(python === undefined || COMPILER === null)("struct layouts and constants match plasmid.h", async () => {
  const program = `
import ctypes, json, re, struct
from plasmid_store import _encoder, _library, _session

values = {"PLASMID_BUFFER_BYTES": _encoder.BUFFER_BYTES}
for kind in vars(_library).values():
    if isinstance(kind, type) and issubclass(kind, ctypes.Structure):
        c_name = "plasmid" + re.sub("(?=[A-Z])", "_", kind.__name__).lower()
        values[f"sizeof({c_name})"] = ctypes.sizeof(kind)
        for field, _ in kind._fields_:
            values[f"offsetof({c_name}, {field})"] = getattr(kind, field).offset
            values[f"sizeof((({c_name} *)0)->{field})"] = getattr(kind, field).size
derived = {
    "EXCHANGE_NAME": "offsetof(plasmid_exchange, name)",
    "EXCHANGE_DATA": "offsetof(plasmid_exchange, data)",
    "EXCHANGE_BYTES": "sizeof(plasmid_exchange)",
}
for key, value in vars(_library).items():
    if key.isupper() and type(value) is int:
        values[derived.get(key, "PLASMID_" + key)] = value
for key, value in vars(_session).items():
    if type(value) is int and value < 0:
        values["PLASMID_E_" + key] = value
values["offsetof(plasmid_exchange, reference_rows) + 8"] = struct.calcsize(_library.EXCHANGE_HEADER)
values["sizeof(plasmid_buffer_row)"] = struct.calcsize(_library.BUFFER_ROW)
values["sizeof(plasmid_reference_row)"] = struct.calcsize(_library.REFERENCE_ROW)
print(json.dumps(values))`;
  const declared = JSON.parse(await runPython(program)) as Record<string, number>;
  expect(declared).toContainKeys(["sizeof(plasmid_item)", "PLASMID_ITEM_PIN", "PLASMID_E_LOST"]);
  expect(declared).toEqual(evaluate(Object.keys(declared)));
});

pythonTest("function signatures match plasmid.h", async () => {
  const program = `
import ctypes as c, json
from plasmid_store import _library

types = {None: "void", c.c_int32: "i32", c.c_uint32: "u32", c.c_uint64: "u64"}
functions = [*vars(_library.core).values(), _library.release, _library.drop, _library._detail]
print(json.dumps({
    f.__name__: {"args": [types.get(t, "ptr") for t in f.argtypes], "returns": types.get(f.restype, "ptr")}
    for f in functions
}))`;
  const declared = JSON.parse(await runPython(program)) as Record<string, Signature>;
  expect(declared).toContainKey("plasmid_open");
  expect(FUNCTIONS).toMatchObject(declared);
});

pythonTest("each error code raises the same class as in Bun, or SystemError if Python lacks the class", async () => {
  const program = `
import json, plasmid_store
from plasmid_store._session import failure

print(json.dumps([plasmid_store.__all__, [type(failure(int(code))).__name__ for code in arguments]]))`;
  const codes = Object.values(ERROR_CODES);
  const [exported, raised] = JSON.parse(await runPython(program, "", ...codes.map(String))) as [string[], string[]];
  expect(raised).toEqual(
    codes.map(code => failure(code).name).map(name => (exported.includes(name) ? name : "SystemError")),
  );
});

import { expect, test } from "bun:test";
import { checkObjectAnswers, checkRefsMessage } from "../../src/cluster/objects/messages.ts";
import { ClusterProtocolError } from "../../src/cluster/objects/protocol-error.ts";
import { checkBatchReply, checkRequest, TaskPath } from "../../src/cluster/tasks/task-messages.ts";
import { dispatcher } from "../../src/rpc/dispatch.ts";
import { readJsonLines } from "../../src/rpc/json-lines.ts";
import { isClientRequest } from "../../src/tasks/protocol/messages.ts";

const REF = [1, 2, 3, 4, -5];
const CALL = { module: "m", task: "t", args: REF, results: [REF], options: { idempotent: false, retries: 0 } };

test("a message goes to the handler for its tag, and any other message to the fallback", () => {
  const seen: unknown[] = [];
  const dispatch = dispatcher<{ a: { a: number }; b: { b: boolean } }, [from: string], object>(
    { a: ({ a }, from) => seen.push(["a", a, from]), b: ({ b }, from) => seen.push(["b", b, from]) },
    (_, from) => seen.push(["other", from]),
  );
  dispatch({ a: 0 }, "x");
  dispatch({ extra: 1, b: false }, "y");
  dispatch({ constructor: 1 }, "z");
  expect(seen).toEqual([
    ["a", 0, "x"],
    ["b", false, "y"],
    ["other", "z"],
  ]);
});

test("valid task requests are accepted, in any key order", () => {
  const requests = [{ submit: [CALL] }, { cancel: REF }, { goesOn: true, gate: "g" }, { answer: REF, ask: "trace" }];
  expect(requests.filter(request => !isClientRequest(request))).toEqual([]);
});

test.each<[string, unknown]>([
  ["null", null],
  ["no tag", {}],
  ["a short ref", { cancel: [1] }],
  ["no results", { submit: [{ ...CALL, results: [] }] }],
  ["too many results", { submit: [{ ...CALL, results: Array(10_001).fill(REF) }] }],
  ["a bundle", { submit: [{ ...CALL, file: "/bundle.js" }] }],
  ["the guest flag", { submit: [{ ...CALL, isGuest: true }] }],
  ["a negative resource", { submit: [{ ...CALL, options: { ...CALL.options, resources: { gpu: -1 } } }] }],
  ["console output", { printed: "x\n", isError: false }],
  ["console output before a valid tag", { printed: "x\n", cancel: REF }],
  ["an invalid tag before a valid one", { submit: 1, cancel: REF }],
])("a task request with %s is invalid", (_, request) => {
  expect(isClientRequest(request)).toBe(false);
});

test("invalid messages from another node are protocol errors", () => {
  const sealed = { state: "sealed", inband: 2, buffers: [1], format: 1, references: new Uint32Array(7) };
  const reply = (object: unknown) => ({ small: Int32Array.of(-1), payload: new Uint8Array(0), objects: [object] });
  expect(checkObjectAnswers(reply({ ...sealed, payload: new Uint8Array(3) }), 1).objects).toHaveLength(1);
  const batch = (message: unknown) => checkRequest(TaskPath.BATCH, { from: "a", sequence: 1, messages: [message] });
  expect(batch({ type: "cancel", number: 3 }).messages).toHaveLength(1);
  for (const check of [
    () => checkObjectAnswers(reply(sealed), 2),
    () => checkObjectAnswers(reply({ ...sealed, payload: new Uint8Array(2) }), 1),
    () => checkObjectAnswers(reply({ state: "other" }), 1),
    () => checkRefsMessage({ refs: new Uint32Array(4) }),
    () => batch({ type: "grant", grants: [null] }),
    () => batch({ type: "toString" }),
    () => batch(null),
    () => checkRequest(TaskPath.RESUME, undefined),
    () => checkBatchReply({ session: "a" }),
  ])
    expect(check).toThrow(ClusterProtocolError);
});

test("JSON lines can be split anywhere, and have a maximum length", () => {
  const bytes = Buffer.from('{"a":"é€"}\n\n[1]\n2\n');
  for (let size = 1; size <= bytes.length; size++) {
    const messages: unknown[] = [];
    const read = readJsonLines(message => messages.push(message));
    for (let at = 0; at < bytes.length; at += size) read(bytes.subarray(at, at + size));
    expect(messages).toEqual([{ a: "é€" }, [1], 2]);
  }
  const read = readJsonLines(() => undefined);
  const chunk = Buffer.alloc(1 << 20, "x");
  for (let i = 0; i < 64; i++) read(chunk);
  expect(() => read(chunk)).toThrow(RangeError);
});

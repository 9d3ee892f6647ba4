import { expect, test } from "bun:test";
import { ADVICE, messageFor } from "../../src/base/advice.ts";
import { ObjectNotFoundError } from "../../src/base/errors.ts";

const error = new ObjectNotFoundError("not found");
const { api, cli, http } = ADVICE.ERR_PLASMID_NOT_FOUND;

test("each audience gets its own advice", () => {
  expect([error.message, messageFor(error, "cli"), messageFor(error, "http")]).toEqual(
    [api, cli, http].map(advice => `Not found. ${advice}`),
  );
});

test("the advice is also adapted for an error that was rebuilt from its code or quotes its cause", () => {
  const rebuilt = Object.assign(new Error(error.message), { code: error.code });
  expect(messageFor(rebuilt, "cli")).toEndWith(cli);
  expect(messageFor(new Error(`failed: ${error.message}`, { cause: error }), "cli")).toEndWith(cli);
});

test("a cycle of causes is harmless", () => {
  const cyclic = new Error("failed");
  cyclic.cause = cyclic;
  expect(messageFor(cyclic, "http")).toBe("failed");
});

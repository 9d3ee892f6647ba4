// The JSON of an error's copy shows no more than the original's.
import { describe, expect, test } from "bun:test";
import { inspect } from "node:util";
import { encodableError } from "../../../src/codec/encodable-error.ts";
import { decode, encode, register } from "../../../src/codec/index.ts";
import { SharedList } from "../../../src/collections/index.ts";

const token = "s3cret";
const failure = (members: object): Error => Object.assign(new Error("no"), { status: 401 }, members);

/** Returns an error of a new class with this `toJSON`. */
function errorWith(toJSON: (this: Record<string, unknown>) => unknown, members: object = { token }): Error {
  class ApiError extends Error {}
  return Object.setPrototypeOf(failure(members), Object.assign(ApiError.prototype, { toJSON }));
}

function onlyStatus(this: { status?: unknown }): unknown {
  return { status: this.status };
}

class User {
  name = "Ada";
  token = token;
  toJSON() {
    return { name: this.name };
  }
}

class Verbose extends Error {
  toJSON() {
    return { token: Reflect.get(this, "token") };
  }
}
register("json.Verbose", Verbose);

const inError = (members: object): Error => Object.assign(new (class extends Error {})("no"), { status: 401 }, members);

const ERRORS: Record<string, () => Error> = {
  "omits a property": () => errorWith(onlyStatus),
  "masks a property": () =>
    errorWith(function () {
      return { ...this, token: "***" };
    }),
  "masks a nested property": () =>
    errorWith(
      function () {
        return { ...this, request: { url: "/" } };
      },
      { request: { url: "/", token } },
    ),
  "is frozen": () => Object.freeze(errorWith(onlyStatus)),
  "holds a function": () => errorWith(onlyStatus, { token, retry() {} }),
  "has its own toJSON": () => failure({ token, toJSON: onlyStatus }),
  "has a hidden toJSON": () => Object.defineProperty(failure({ token }), "toJSON", { value: onlyStatus }),
  "overrides the toJSON of a registered class": () =>
    Object.assign(new Verbose("no"), { status: 401, token, toJSON: onlyStatus }),
  "holds such an error": () => inError({ inner: errorWith(onlyStatus) }),
  "holds an instance": () => inError({ user: new User() }),
  "holds a plain object": () => inError({ users: [{ token, toJSON: () => "user" }] }),
  "holds an array": () => inError({ list: Object.assign([token], { toJSON: () => [] }) }),
};

const ROUTES: Record<string, (error: Error) => unknown> = {
  stored: error => decode(encode(error)),
  "stored twice": error => decode(encode(decode(encode(error)))),
  "stored among many": error =>
    (decode(encode([...Array.from({ length: 200 }, () => inError({})), error])) as []).at(-1),
  "in a collection": error => SharedList.from([error]).at(0),
  thrown: error => decode(encode(encodableError(error))),
};

describe.each(Object.keys(ROUTES))("%s", route => {
  test.each(Object.keys(ERRORS))("an error that %s", name => {
    const error = ERRORS[name]!();
    expect(JSON.stringify(error)).not.toContain(token);
    const copy = ROUTES[route]!(error);
    expect(copy).toBeInstanceOf(Error);
    expect(JSON.stringify(copy)).not.toContain(token);
    expect(inspect(copy, { depth: 5 })).not.toContain(token);
    expect([(copy as Error).message, JSON.parse(JSON.stringify(copy)).status]).toEqual(["no", 401]);
  });

  test("an error whose toJSON throws or returns a string shows nothing, and keeps its data", () => {
    for (const toJSON of [() => JSON.parse("{"), () => "failed"]) {
      const copy = ROUTES[route]!(errorWith(toJSON));
      expect([JSON.stringify(copy), Reflect.get(copy as Error, "token")]).toEqual(["{}", token]);
    }
  });
});

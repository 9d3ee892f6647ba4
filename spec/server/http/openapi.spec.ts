import { expect, test } from "bun:test";
import { join } from "node:path";
import { createConfig, lintFromString } from "@redocly/openapi-core";
import { root } from "../../../scripts/paths.ts";
import { Channel } from "../../../src/channel/index.ts";
import { Store } from "../../../src/index.ts";
import { Pool } from "../../../src/tasks/index.ts";
import { until } from "../../support/until.ts";
import { add, Counter, patient } from "../../tasks/defined.ts";
import { TestServer } from "../client.ts";
import { OPERATIONS, operationOf } from "../described.ts";

test("a linter finds no problems in the OpenAPI document", async () => {
  await using server = await TestServer.start();
  const source = await (await server.fetch("/v1/openapi.json")).text();
  const config = await createConfig({ extends: ["recommended-strict"] });
  const problems = await lintFromString({ source, absoluteRef: "openapi.json", config });
  expect(problems.map(({ ruleId, message, location }) => `${ruleId}: ${message} ${location[0]?.pointer}`)).toEqual([]);
});

const STORE = "/v1/stores/main";

/** A request for each operation, in an order in which all succeed. */
const REQUESTS = [
  "GET /",
  "GET /page/main.ts",
  "GET /healthz",
  "GET /readyz",
  "GET /metrics",
  "GET /v1/openapi.json",
  "GET /v1/stores",
  `GET ${STORE}/stats`,
  `GET ${STORE}/usage`,
  `GET ${STORE}/holders`,
  `GET ${STORE}/processes`,
  `GET ${STORE}/memory?prefix=a`,
  `GET ${STORE}/heap?parts=8`,
  `GET ${STORE}/history?since=0`,
  "GET /v1/caches",
  "GET /v1/stores/cache%2Fpages/entries?search=a&limit=5&sort=name",
  `GET ${STORE}/events`,
  `PUT ${STORE}/objects/a%2Fb?pin`,
  `GET ${STORE}/objects/a%2Fb`,
  `GET ${STORE}/objects?prefix=a&limit=5&sort=name`,
  `GET ${STORE}/preview?name=a/b`,
  `POST ${STORE}/objects/a%2Fb/touch`,
  `POST ${STORE}/objects/a%2Fb/unpin`,
  `POST ${STORE}/objects/a%2Fb/pin`,
  `DELETE ${STORE}/objects/a%2Fb`,
  `PUT ${STORE}/objects?name=.&pin=true`,
  `POST ${STORE}/objects/touch?name=.`,
  `POST ${STORE}/objects/unpin?name=.`,
  `POST ${STORE}/objects/pin?name=.`,
  `DELETE ${STORE}/objects?name=.`,
  `POST ${STORE}/objects/first/evict`,
  `POST ${STORE}/objects/evict?name=second`,
  `GET ${STORE}/channels`,
  `GET ${STORE}/channels/jobs`,
  `POST ${STORE}/channels/jobs/requeue`,
  `POST ${STORE}/channels/jobs/purge`,
  `GET ${STORE}/counters`,
  `GET ${STORE}/tasks?limit=5`,
  `GET ${STORE}/tasks/trace`,
  `GET ${STORE}/tasks/recent`,
  `GET ${STORE}/tasks/recent/1`,
  `DELETE ${STORE}/actors/counter`,
];

test("every operation of the OpenAPI document answers as described", async () => {
  await using server = await TestServer.start({
    stores: ["main", "cache/pages"],
    workers: "1",
    modules: [join(root, "spec", "tasks")],
  });
  await using pool = await Pool.connect("main", { directory: server.directory });
  await pool.get(add.submit(1, 2));
  await until(async () => (await server.fetch(`${STORE}/tasks/recent/1`)).ok);
  const unfinished = patient.submit();
  await Counter.create({ name: "counter" });
  {
    // Objects that are put over HTTP stay in memory until the server has collected its refs.
    using store = Store.open("main", { directory: server.directory });
    for (const name of ["first", "second"]) store.put(name, { name, pin: false });
    Channel.open(store, "jobs").close();
  }
  // `Pool.connect` has made this request, which must be an upgrade.
  const asked = new Set([operationOf("POST", `${STORE}/tasks`)!.operationId]);
  for (const line of [...REQUESTS, `DELETE ${STORE}/tasks/${unfinished}`]) {
    const [method, path] = line.split(" ") as [string, string];
    const closed = new AbortController();
    const response = await server.fetch(path, {
      method,
      signal: closed.signal,
      ...(method === "PUT" && { body: "text" }),
    });
    expect({ line, ok: response.ok }).toEqual({ line, ok: true });
    // This response does not end by itself.
    if (line.endsWith("/events")) closed.abort();
    else await response.arrayBuffer();
    asked.add(operationOf(method, new URL(path, "http://localhost").pathname)!.operationId);
  }
  // spec/cluster/node/routes.spec.ts tests the other operations on a server in a cluster.
  const known = OPERATIONS.map(({ operationId }) => operationId).filter(id => !id.includes("v1-cluster"));
  expect(known.filter(id => !asked.has(id))).toEqual([]);
});

/** What a handler gets from its web framework. */
import { once } from "node:events";
import { createServer } from "node:http";
import { parse } from "node:querystring";
import { withServer } from "../loopback.ts";
import { load, type Row, type Rows, type Untyped } from "../row.ts";

const QUERY = "q=tea&tag=a&tag=b&page[size]=5";
const PATH = `/users/7?${QUERY}`;
const COOKIE = "session=abc; theme=dark";
const post = (type: string, body: string) => ({
  method: "POST",
  headers: { cookie: COOKIE, "content-type": type },
  body,
});
const JSON_POST = post("application/json", '{"items":[{"id":1}]}');
const FORM_POST = post("application/x-www-form-urlencoded", QUERY);

/** Records a request, and returns the body of the response. */
type Handler = (request: Untyped) => string;

/** Sends one request to the listener that `listen` builds. Returns what it passed to the handler. */
async function receive(listen: (handle: Handler) => Untyped, init = JSON_POST): Promise<Untyped> {
  let received: unknown;
  const listener = await listen(request => {
    received = request;
    return "ok";
  });
  await withServer(createServer(listener), async url => (await fetch(url + PATH, init)).text());
  return received;
}

const http = () => receive(handle => (request: Untyped, response: Untyped) => response.end(handle(request)));

const fastify = () =>
  receive(async handle => {
    const app = load("fastify")().register(load("@fastify/cookie")).post("/users/:id", handle);
    await app.ready();
    return app.routing;
  });

const express = (init = JSON_POST) =>
  receive(handle => {
    const express = load("express");
    return express()
      .use(express.json(), express.urlencoded({ extended: true }))
      .post("/users/:id", (request: Untyped, response: Untyped) => response.end(handle(request)));
  }, init);

const koa = () =>
  receive(handle => new (load("koa"))().use((context: Untyped) => context.res.end(handle(context))).callback());

const hono = (): Promise<Untyped> =>
  new Promise(resolve => {
    const app = new (load("hono").Hono)().post("/users/:id", (context: Untyped) => {
      resolve(context);
      return context.text("ok");
    });
    app.request(PATH, FORM_POST);
  });

function http2Headers(): Promise<unknown> {
  const { connect, createServer } = load("node:http2");
  const server = createServer((_: unknown, response: Untyped) => response.end());
  return withServer(server, async url => {
    const client = connect(url);
    const stream = client.request({ ":path": PATH, cookie: COOKIE }).end().resume();
    const [[request]] = await Promise.all([once(server, "request"), once(stream, "end")]);
    client.close();
    return request.headers;
  });
}

/** A parser omits `Object.prototype` so that a key such as "constructor" is absent unless the client sent it. */
const record = (create: Row["create"]): Row => ({
  create,
  use: data => [Object.entries(data), typeof data.constructor],
});

const fields = (framework: string, request: () => Promise<Untyped>, names: string[]): Rows =>
  Object.fromEntries(names.map(name => [`${framework} ${name}`, record(async () => (await request())[name])]));

export const REQUESTS: Rows = {
  ...fields("Fastify", fastify, ["query", "params", "headers", "body", "cookies"]),
  ...fields("Express", express, ["query", "params", "headers", "body"]),
  "Express form body": record(async () => (await express(FORM_POST)).body),
  ...fields("Koa", koa, ["query", "headers"]),
  "Hono query": record(async () => (await hono()).req.queries()),
  "Hono params": record(async () => (await hono()).req.param()),
  "Hono headers": record(async () => (await hono()).req.header()),
  "Hono form body": record(async () => (await hono()).req.parseBody({ all: true })),
  "Hono cookies": record(async () => load("hono/cookie").getCookie(await hono())),
  ...fields("node:http", http, ["headers", "headersDistinct"]),
  "node:http2 headers": record(http2Headers),
  "node:querystring result": record(() => parse(QUERY)),
  "cookie result": record(() => load("cookie").parseCookie(COOKIE)),
  "qs result": record(() => load("qs").parse(QUERY, { plainObjects: true })),
  "list of Fastify queries": {
    async create() {
      const { query } = await fastify();
      // Enough records of one shape to be packed by column.
      return Array.from({ length: 100 }, (_, id) => Object.assign(Object.create(Object.getPrototypeOf(query)), { id }));
    },
    use: queries => queries.map((query: Untyped) => query.id),
  },
  "Headers of a request": { create: async () => (await hono()).req.raw.headers, use: headers => headers.get("Cookie") },
  "URLSearchParams of a request": {
    create: async () => (await koa()).URL.searchParams,
    use: params => params.getAll("tag"),
  },
  "FormData of a request": {
    create: async () => (await hono()).req.formData(),
    use: form => form.getAll("tag"),
  },
};

import type { Parameter, Route } from "./router.ts";

/** Descriptions of the path parameters. */
const PATH_PARAMETERS: Record<string, string> = {
  store: "name of the store",
  name: "name of the object, or its ref",
  file: "name of the file",
  id: "id of the object",
  task: "id of the task, from the list of unfinished or of recent tasks",
  actor: "id or name of the actor",
  format: "version of the message format",
};

const ERROR = {
  type: "object",
  required: ["error"],
  properties: {
    error: {
      type: "object",
      required: ["code", "message"],
      properties: {
        code: { type: "string", description: "Stable across versions." },
        message: { type: "string" },
      },
    },
  },
};

const ERROR_CONTENT = { "application/json": { schema: { $ref: "#/components/schemas/Error" } } };

/** Error responses that any route can return. */
const COMMON_ERRORS = {
  403: "cross-origin request, or read-only token",
  421: "the Host header does not name this server",
};
const GET_ERRORS = { 406: "Accept-Encoding excludes identity" };
const TOKEN_ERRORS = { 401: "the token is missing or invalid" };

/** Builds the OpenAPI 3.1 document for the routes. */
export function openApi<Context>(routes: readonly Route<Context>[], version: string, basePath = ""): object {
  const paths: Record<string, Record<string, object>> = {};
  for (const route of routes) {
    paths[route.path] ??= {};
    paths[route.path]![route.method.toLowerCase()] = operationOf(route);
  }
  return {
    openapi: "3.1.0",
    info: {
      title: "Plasmid",
      version,
      description: "Objects in the shared memory of one machine, for programs in any language.",
      license: { name: "MIT", identifier: "MIT" },
    },
    servers: [{ url: basePath || "/" }],
    security: [{ token: [] }],
    paths,
    components: {
      securitySchemes: { token: { type: "http", scheme: "bearer", description: "Not needed on the Unix socket." } },
      schemas: { Error: ERROR },
    },
  };
}

function operationOf<Context>(route: Route<Context>): object {
  const { method, path, about, access, query = [], headers = [], accepts, answers, gives } = route;
  const inPath = [...path.matchAll(/\{(\w+)\}/g)].map(([, name]) =>
    parameter({ name: name!, about: PATH_PARAMETERS[name!]! }, "path"),
  );
  const words = path
    .replace(/\{(\w+)\}/g, "by-$1")
    .split(/[^a-z0-9]+/i)
    .filter(word => word !== "");
  const errors = { ...COMMON_ERRORS, ...(method === "GET" && GET_ERRORS), ...(access !== null && TOKEN_ERRORS) };
  return {
    operationId: [method.toLowerCase(), ...words].join("-"),
    summary: about,
    ...(access === null && { security: [] }),
    parameters: [
      ...inPath,
      ...query.map(each => parameter(each, "query")),
      ...headers.map(each => parameter(each, "header")),
    ],
    ...(accepts !== undefined && { requestBody: { required: true, content: contentOf(accepts) } }),
    responses: {
      ...Object.fromEntries(
        Object.entries({ ...errors, ...answers }).map(([status, description]) => [
          status,
          responseOf(Number(status), description, gives),
        ]),
      ),
      default: { description: "any other error", content: ERROR_CONTENT },
    },
  };
}

function parameter({ name, about, type = "string" }: Parameter, where: "path" | "query" | "header"): object {
  return { name, in: where, description: about, schema: { type }, ...(where === "path" && { required: true }) };
}

function responseOf(status: number, description: string, gives: readonly string[] = ["application/json"]): object {
  if (status >= 400) return { description, content: ERROR_CONTENT };
  const hasBody = [200, 201, 202, 206].includes(status);
  return { description, ...(hasBody && { content: contentOf(gives) }) };
}

function contentOf(types: readonly string[]): object {
  return Object.fromEntries(types.map(type => [type, { schema: {} }]));
}

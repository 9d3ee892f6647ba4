import { InvalidArgumentError } from "../../base/errors.ts";
import { hidePassword } from "../../base/text/hide-password.ts";

/** A host name or IP address and a port, or the path of a Unix socket without a port. */
export interface Endpoint {
  readonly host: string;
  readonly port?: number;
}

/** How to log in to a server. */
export interface Access {
  /** `user:password@` in percent-encoding, or empty. */
  readonly credentials: string;
  readonly isEncrypted: boolean;
  readonly database: number;
}

/** A Redis or Valkey server, and what it is expected to be. */
export interface Server extends Endpoint, Access {
  readonly role: "primary" | "sentinel";
  /** Names the server in messages, such as "the directory at host:6379". Never contains credentials. */
  readonly label: string;
}

export interface DirectUrl {
  readonly server: Server;
}

export interface SentinelUrl {
  readonly sentinels: readonly Server[];
  /** The name under which the sentinels monitor the primary. */
  readonly primaryName: string;
  readonly primaryAccess: Access;
}

const URL_COMPONENTS =
  /^(?:redis|valkey)(s?)(?:\+(unix)|[+-](sentinel))?:\/\/([^/?#]*)(\/[^?#]*)?(?:\?([^#]*))?(?:#(.*))?$/s;
const REDIS_PORT = 6379;
const SENTINEL_PORT = 26379;
const SENTINEL_PARAMETERS = ["db", "sentinel_username", "sentinel_password", "sentinel_tls", "sentinelMasterId"];

export const SENTINEL_URL_FORM = "redis+sentinel://USER:PASSWORD@HOST:PORT,HOST:PORT/PRIMARY/DATABASE";
const ADVICE = "Write redis://USER:PASSWORD@HOST:PORT/DATABASE, and percent-encode a password.";
const SENTINEL_ADVICE = `Write ${SENTINEL_URL_FORM}, and percent-encode passwords.`;

/**
 * Parses the URL of the directory. Errors quote no part of it, because a password that is not percent-encoded can end
 * up in any of them.
 *
 * @throws InvalidArgumentError
 */
export function parseDirectoryUrl(url: string): DirectUrl | SentinelUrl {
  const complete = url.trim();
  const [, tls, unix, sentinel, authority = "", path = "", query = "", fragment] =
    URL_COMPONENTS.exec(complete) ?? invalid("is not a Redis URL");
  const credentials = authority.slice(0, authority.lastIndexOf("@") + 1);
  const hosts = authority.slice(credentials.length);
  const parameters = parseQuery(query);
  const access = (databaseInPath: string | undefined): Access => ({
    credentials,
    isEncrypted: tls === "s",
    database: parseDatabase([...(databaseInPath ? [databaseInPath] : []), ...parameters.getAll("db")]),
  });
  const known = sentinel ? SENTINEL_PARAMETERS : ["db"];
  const unknown = describeUnknown(parameters, known, `${query}#${fragment}`);
  if (unknown) invalid(`has ${unknown}`, `Use only ${known.join(", ")}, and percent-encode passwords.`);
  if (sentinel) return parseSentinelUrl(hosts, path, parameters, fragment, access);
  if (hosts.includes(",")) invalid("has several hosts", `For Sentinel, write ${SENTINEL_URL_FORM}.`);
  if (unix && (tls || path === "")) invalid("is not that of a Unix socket", "Write redis+unix:///PATH?db=DATABASE.");
  const server: Server = {
    ...(unix ? { host: path } : parseEndpoint(hosts || "localhost", REDIS_PORT)),
    ...access(unix ? undefined : path.slice(1)),
    role: "primary",
    label: `the directory at ${displayAddress(complete, unix !== undefined)}`,
  };
  return { server };
}

/** The primary's name starts the path or, as in Lettuce's URLs, is the fragment or `sentinelMasterId`. */
function parseSentinelUrl(
  hosts: string,
  path: string,
  parameters: URLSearchParams,
  fragment: string | undefined,
  access: (databaseInPath: string | undefined) => Access,
): SentinelUrl {
  const segments = path.split("/").filter(Boolean);
  const primaryName = parameters.get("sentinelMasterId") ?? fragment ?? segments.shift() ?? "";
  if (!/^[^\s@]+$/.test(primaryName) || segments.length > 1) invalid("does not name one primary", SENTINEL_ADVICE);
  const primaryAccess = access(segments[0]);
  const tls = parameters.get("sentinel_tls") ?? String(primaryAccess.isEncrypted);
  if (tls !== "true" && tls !== "false") invalid("has an invalid sentinel_tls", "Use true or false.");
  const login = ["sentinel_username", "sentinel_password"].map(name => encodeURIComponent(parameters.get(name) ?? ""));
  const credentials = login.some(Boolean) ? `${login.join(":")}@` : "";
  const sentinels = hosts.split(",").map((host): Server => {
    const endpoint = parseEndpoint(host, SENTINEL_PORT, SENTINEL_ADVICE);
    const label = `the sentinel at ${formatEndpoint(endpoint)}`;
    return { ...endpoint, credentials, isEncrypted: tls === "true", database: 0, role: "sentinel", label };
  });
  return { sentinels, primaryName, primaryAccess };
}

export function formatEndpoint({ host, port }: Endpoint): string {
  if (port === undefined) return host;
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

function parseEndpoint(text: string, defaultPort: number, advice?: string): Endpoint {
  const url = URL.parse(`redis://${text}`);
  if (!url?.hostname || url.port === "0") invalid("has an invalid host or port", advice);
  return { host: url.hostname.replace(/^\[|\]$/g, ""), port: Number(url.port || defaultPort) };
}

/** Unlike in a form, a plus sign stands for itself: it is common in passwords. */
function parseQuery(query: string): URLSearchParams {
  return new URLSearchParams(query.replaceAll("+", "%2B"));
}

function parseDatabase(texts: readonly string[]): number {
  if (!texts.every(text => /^\+?\d{1,9}$/.test(text))) invalid("has a database that is not a number from 0 up");
  const [database = 0, other] = new Set(texts.map(Number));
  if (other !== undefined) invalid("names two different databases", "Give the database in the path or as ?db=, once.");
  return database;
}

/** Describes the parameters that are not `known`, without names if the URL's `tail` may hold pieces of a password. */
function describeUnknown(parameters: URLSearchParams, known: readonly string[], tail: string): string | undefined {
  const names = [...new Set(parameters.keys())].filter(name => !known.includes(name));
  if (names.length === 0) return undefined;
  return `unknown query parameters${/pass|@/i.test(tail) ? "" : ` (${names.join(", ")})`}`;
}

function displayAddress(url: string, isSocket: boolean): string {
  const afterScheme = hidePassword(url).replace(/^[^/]*\/\//, "");
  const address = afterScheme.split("***@").at(-1)!;
  return address.split(isSocket ? /[?#]/ : /[/?#]/)[0] || "localhost";
}

function invalid(what: string, advice = ADVICE): never {
  throw new InvalidArgumentError(`the URL of the directory ${what}`, {}, advice);
}

/** The page's one connection state: its token, which run of the server it talks to, and whether that responds. */
import type { Server } from "./data.ts";

/** The sessionStorage key of the user's token. It has the path prefix, because servers behind a proxy share an origin. */
const TOKEN = `plasmid-token${location.pathname.slice(0, -1)}`;
/** What a header can carry. `fetch` throws for others, which would look like a network failure. */
const SENDABLE_TOKEN = /^[!-~\xa1-\xff]+$/;

const PROBE_MS = 1000;
/** A paused server accepts connections, so only a timeout reveals it. */
const PROBE_TIMEOUT_MS = 4000;

export class ApiError extends Error {
  /** `status` is 0 if the server did not respond. */
  constructor(
    readonly status: number,
    message: string,
    readonly code?: string,
  ) {
    super(message);
  }

  /** Whether the error may be about the server or the token, which the probe finds out, rather than about the request. */
  get isGeneral(): boolean {
    return [0, 401, 503].includes(this.status) || this.code === "ERR_PLASMID_RESTARTED";
  }
}

export interface ConnectionListener {
  /** Called after signing in, and when the server has restarted or its stores have changed. */
  onServer(server: Server, hasRestarted: boolean): void;
  /** `isRefused` is set if a token was tried. */
  onSignedOut(isRefused: boolean): void;
  /** Called after each probe, with the reason why it has failed, if it has. */
  onProbe(problem: ApiError | undefined): void;
}

let listener: ConnectionListener;
let server: Server | undefined;
let probing = new AbortController();
let uptime = new AbortController();
let nextAnswer = Promise.withResolvers<void>();

export function connect(given: ConnectionListener): void {
  listener = given;
  void keepProbing();
}

export function hasToken(): boolean {
  return sessionStorage.getItem(TOKEN) !== null;
}

export function signIn(token: string): void {
  sessionStorage.setItem(TOKEN, token);
  void keepProbing();
}

export function signOut(): void {
  dropToken(false);
  void keepProbing();
}

function dropToken(isRefused: boolean): void {
  sessionStorage.removeItem(TOKEN);
  server = undefined;
  listener.onSignedOut(isRefused);
}

/** Returns a signal that aborts when the server stops responding, and already has if it doesn't respond now. */
export function untilOutage(): AbortSignal {
  return uptime.signal;
}

export function sleep(ms: number): Promise<void> {
  return new Promise(resolve => setTimeout(resolve, ms));
}

/** Replaces the previous loop, whose pending answer would be about another token. */
async function keepProbing(): Promise<void> {
  probing.abort();
  probing = new AbortController();
  const { signal } = probing;
  for (let isFirst = true; !signal.aborted; isFirst = false) {
    if (isFirst || !document.hidden) {
      const timeout = AbortSignal.timeout(PROBE_TIMEOUT_MS);
      const answer = await send("v1/stores", { signal: timeout })
        .then(response => response.json() as Promise<Server>)
        .catch(apiErrorOf);
      if (!signal.aborted) onAnswer(answer);
    }
    await sleep(PROBE_MS);
  }
}

function onAnswer(answer: Server | ApiError): void {
  if (answer instanceof ApiError && answer.status === 0) uptime.abort();
  else if (uptime.signal.aborted) uptime = new AbortController();
  listener.onProbe(answer instanceof ApiError && answer.status !== 401 ? answer : undefined);
  if (answer instanceof ApiError) {
    if (answer.status === 401) dropToken(hasToken());
    return;
  }
  const before = server;
  server = answer;
  if (before === undefined || identityOf(before) !== identityOf(answer))
    listener.onServer(answer, before !== undefined && before.run !== answer.run);
  nextAnswer.resolve();
  nextAnswer = Promise.withResolvers();
}

function identityOf({ run, stores }: Server): string {
  return JSON.stringify([run, stores.map(({ name, isNode, hasTasks }) => [name, isNode, hasTasks])]);
}

function apiErrorOf(error: unknown): ApiError {
  return error instanceof ApiError ? error : new ApiError(0, "The server is not responding.");
}

type Init = Pick<RequestInit, "method" | "signal"> & { headers?: Record<string, string> };

async function send(path: string, init: Init): Promise<Response> {
  const token = sessionStorage.getItem(TOKEN) ?? "";
  const headers = { ...init.headers, ...(SENDABLE_TOKEN.test(token) && { authorization: `Bearer ${token}` }) };
  const response = await fetch(path, { ...init, headers });
  if (response.ok) return response;
  const { status, statusText } = response;
  const { error } = (await response.json().catch(() => ({}))) as { error?: { code: string; message: string } };
  // An error in another format comes from a proxy.
  if (error === undefined ? status >= 500 : error.code === "ERR_PLASMID_STOPPING") throw apiErrorOf(undefined);
  throw new ApiError(status, error?.message ?? `${status} ${statusText}`, error?.code);
}

/** Sends a request that only the run of the server that the page shows will accept. @throws ApiError */
export function request(path: string, init: Init): Promise<Response> {
  return send(path, { ...init, headers: { ...init.headers, "plasmid-run": server?.run ?? "none" } }).catch(error => {
    throw apiErrorOf(error);
  });
}

/** Runs a read, and repeats it after each outage, so that no view has to handle one. @throws ApiError */
export async function acrossOutages<T>(signal: AbortSignal, read: (signal: AbortSignal) => Promise<T>): Promise<T> {
  for (let failures = 0; ;) {
    const outage = untilOutage();
    try {
      return await read(AbortSignal.any([signal, outage]));
    } catch (thrown) {
      const error = apiErrorOf(thrown);
      if (!error.isGeneral) throw error;
      if (!signal.aborted) await nextAnswer.promise;
      signal.throwIfAborted();
      // The server answers the probe, but not this request.
      if (!outage.aborted && ++failures > 1) throw error;
    }
  }
}

/**
 * Returns a URL with `***` in place of its password and its query, which may contain one.
 *
 * A URL parser would not work: with an unescaped `@`, `/`, `?` or `#` in the password, it fails or mistakes part of the
 * password for the host or path. So everything before the last `@` is treated as credentials.
 */
export function hidePassword(url: string): string {
  const scheme = /^(?:[a-z][a-z\d+.-]*:\/\/)?/i.exec(url)![0];
  const rest = url.slice(scheme.length);
  const isSocketPath = scheme.endsWith("unix://") && rest.startsWith("/");
  const at = isSocketPath ? -1 : rest.lastIndexOf("@");
  const address = rest.slice(at + 1).replace(/\?.+/s, "?***");
  if (at < 0) return scheme + address;
  const credentials = rest.slice(0, at);
  const user = /^[\w.-]*:/.exec(credentials)?.[0] ?? "";
  // In `host?password=a@b`, the password continues after the @.
  const mayBeQuery = /^[^?]*\?.*=/s.test(credentials);
  return `${scheme}${user}***${mayBeQuery ? "" : `@${address}`}`;
}

/** Matches the scheme of a Redis or Valkey URL. No other kind of setting contains a secret. */
const REDIS_SCHEME = /(?:redis|valkey)s?(?:[+-]\w{1,8})?:/i;

/** Like `hidePassword`, for an argument or a setting that may end in a Redis URL: `--clustr=redis://:secret@host`. */
export function hideRedisPassword(text: string): string {
  const start = text.search(REDIS_SCHEME);
  return start < 0 ? text : text.slice(0, start) + hidePassword(text.slice(start));
}

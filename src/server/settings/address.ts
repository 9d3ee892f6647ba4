import { isIPv6 } from "node:net";

/**
 * Rewrites `HOST:PORT` in the form that URLs need, with brackets around an IPv6 address and nothing else. Either kind of
 * host may come with or without them, so that one template such as `$(POD_IP):7420` serves IPv4 and IPv6.
 */
export function normalizeAddress(address: string): string {
  const [, bracketed, host = bracketed, port] = /^(?:\[(.+)\]|(.+)):(\d+)$/.exec(address) ?? [];
  if (host === undefined) return address;
  return `${isIPv6(host) ? canonicalHost(`[${host}]`) : host}:${port}`;
}

/** Returns a bracketed IPv6 address in its shortest form, and any other host unchanged. */
export function canonicalHost(host: string): string {
  return (host.startsWith("[") && URL.parse(`http://${host}`)?.hostname) || host;
}

import { randomFrom } from "../stats/random.ts";

/** A record of eight fields, among them a nested object and a short array. */
export type User = ReturnType<typeof userOf>;

const CITIES = ["Berlin", "Lisbon", "Osaka", "Toronto", "Nairobi", "Lima"];
const TAGS = ["admin", "beta", "staff", "trial", "newsletter"];

function userOf(id: number, below: (limit: number) => number) {
  return {
    id,
    name: `User ${id}`,
    email: `user${id}@example.com`,
    active: below(4) > 0,
    score: below(100_000) / 100,
    created: 1_700_000_000_000 + below(1e10),
    address: { city: CITIES[below(CITIES.length)]!, zip: String(10_000 + below(90_000)) },
    tags: Array.from({ length: 1 + below(3) }, () => TAGS[below(TAGS.length)]!),
  };
}

/** Returns users by their keys, which are in no particular order. */
export function users(count: number): [key: string, user: User][] {
  const random = randomFrom(1);
  const below = (limit: number) => Math.floor(random() * limit);
  const keyOf = (id: number) => `user:${(Math.imul(id, 0x9e3779b1) >>> 0).toString(36)}`;
  // Like records from a file, these then have flat strings instead of ropes.
  return JSON.parse(JSON.stringify(Array.from({ length: count }, (_, id) => [keyOf(id), userOf(id, below)])));
}

/** Input that several rows share. It is the same on both runtimes. */

export const range = (length: number): number[] => Array.from({ length }, (_, i) => i);

/** Distinct integers below 1009, in no order. */
export const numbers = (length: number): number[] => range(length).map(i => (i * 389 + 7) % 1009);

/** Distinct points, scattered over a square whose side is about 1000. */
export const points = (length: number): [number, number][] =>
  range(length).map(i => [(i * i * 31 + i * 7) % 1009, (i * 613 + 11) % 1013]);

/** The runtimes' trigonometric functions differ in the last bits. */
export const round = (value: number): number => Math.round(value * 1e6) / 1e6;

export const books = () => [
  { id: 1, title: "Moby Dick", text: "The captain hunts a white whale across the sea" },
  { id: 2, title: "The Old Man and the Sea", text: "An old fisherman hunts a marlin alone" },
  { id: 3, title: "Neuromancer", text: "A hacker is hired for one last job" },
  { id: 4, title: "Treasure Island", text: "A boy sails the sea with pirates and a captain" },
];

export const NEW_BOOK = { id: 5, title: "The Sea Wolf", text: "A brutal captain hunts seals" };

export const ROADS = [
  ["Oslo", "Bergen", 463],
  ["Oslo", "Trondheim", 494],
  ["Bergen", "Stavanger", 210],
  ["Trondheim", "Bodø", 700],
  ["Bergen", "Trondheim", 629],
] as const;

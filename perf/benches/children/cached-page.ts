/** What the benchmarks of cache hits read. */
export const PAGE = {
  id: 7,
  title: "Users",
  users: [
    { name: "Ada", tags: ["a", "b"] },
    { name: "Grace", tags: [] },
  ],
};
export const KEY = "page/7";

// A web server stays responsive by running CPU-heavy work in other processes.
// Run: bun examples/web-server.ts
// Output:
//   /primes/200000: 17984
//   /primes/300000: 25997
//   /health: ok, before the others
import { Pool, task } from "plasmid-store/tasks";

const countPrimes = task(import.meta, "countPrimes", (below: number) => {
  let count = 0;
  for (let n = 2; n < below; n++) {
    let divisor = 2;
    while (divisor * divisor <= n && n % divisor !== 0) divisor++;
    if (divisor * divisor > n) count++;
  }
  return count;
});

if (import.meta.main) {
  await using pool = await Pool.open("web", { workers: 2, capacity: "16MiB", lifetime: "last-close" });
  await using server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0, // any free port
    routes: {
      "/health": new Response("ok"),
      "/primes/:below": async request => {
        // If the client disconnects, the request's signal cancels the task.
        const result = countPrimes.with({ signal: request.signal }).submit(Number(request.params.below));
        return Response.json(await pool.get(result));
      },
    },
  });

  const completed: string[] = [];
  const fetchText = async (path: string) => {
    const response = await fetch(new URL(path, server.url));
    const text = await response.text();
    completed.push(path);
    return text;
  };
  const paths = ["/primes/200000", "/primes/300000"];
  const counts = paths.map(fetchText);
  const health = await fetchText("/health");
  for (const [i, path] of paths.entries()) console.log(`${path}: ${await counts[i]}`);
  console.log(`/health: ${health}, ${completed[0] === "/health" ? "before" : "after"} the others`);
}

// A web server stays responsive by running CPU-heavy work in other processes.
// Run: node examples/web-server.ts
// Output:
//   /primes/200000: 17984
//   /primes/300000: 25997
//   /health: ok
import { isWorker, Pool, task } from "plasmid-store/tasks";
import { listen } from "./support/listen.ts";

const countPrimes = task(import.meta, "countPrimes", (below: number) => {
  let count = 0;
  for (let n = 2; n < below; n++) {
    let divisor = 2;
    while (divisor * divisor <= n && n % divisor !== 0) divisor++;
    if (divisor * divisor > n) count++;
  }
  return count;
});

if (!isWorker) {
  await using pool = await Pool.open("web", { workers: 2, capacity: "16MiB", lifetime: "last-close" });
  await using server = await listen((request, response) => {
    if (request.url === "/health") return void response.end("ok");
    // If the client disconnects, this signal cancels the task.
    const gone = new AbortController();
    response.on("close", () => gone.abort());
    const result = countPrimes.with({ signal: gone.signal }).submit(Number(request.url!.replace("/primes/", "")));
    pool.get(result).then(
      count => response.end(String(count)),
      () => response.writeHead(500).end(),
    );
  });

  const fetchText = async (path: string) => (await fetch(new URL(path, server.url))).text();
  const paths = ["/primes/200000", "/primes/300000"];
  const counts = paths.map(fetchText);
  const health = await fetchText("/health"); // doesn't wait for the workers
  for (const [i, path] of paths.entries()) console.log(`${path}: ${await counts[i]}`);
  console.log(`/health: ${health}`);
}

// Two servers follow a configuration that another process replaces atomically: they never see a partial update.
// Run: node examples/configuration.ts
// Output:
//   server 1: blue, 100 users
//   server 2: blue, 100 users
//   server 1: green, 250 users
//   server 2: green, 250 users
import { Store } from "plasmid-store";
import { isPart, startPart } from "./support/start-part.ts";

interface Configuration {
  theme: string;
  maxUsers: number;
}

/** Runs one server in its own process, and reports each configuration it receives. */
export async function serve(name: string, id: string): Promise<void> {
  using store = Store.open(name);
  for await (const { theme, maxUsers } of store.follow<Configuration>("configuration", { whenUnbound: "end" })) {
    store.put(`server ${id}: ${theme}, ${maxUsers} users`, { name: `${theme}/${id}` });
  }
}

if (!isPart) {
  using store = Store.open("configuration", { capacity: "16MiB", lifetime: "last-close" });
  const publish = (next: Configuration) => store.put(next, { name: "configuration", replace: true });
  const printReports = async (theme: string) => {
    for (const line of await store.get([`${theme}/1`, `${theme}/2`])) console.log(line);
  };
  // Publish first: a server that finds the name unbound ends its loop at once.
  publish({ theme: "blue", maxUsers: 100 });
  const servers = ["1", "2"].map(id => startPart(store, import.meta, serve, id));
  await printReports("blue");
  publish({ theme: "green", maxUsers: 250 });
  await printReports("green");
  store.free("configuration"); // ends the servers' loops
  await Promise.all(servers);
}

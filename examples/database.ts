// An actor owns a database connection, which cannot be serialized. Tasks in other processes look the actor up by name.
// Run: node examples/database.ts
// Output:
//   4 orders, 1200 in total
//   the largest order is from Cleo
import { DatabaseSync } from "node:sqlite";
import { actor, isWorker, Pool, task } from "plasmid-store/tasks";

interface Order {
  customer: string;
  amount: number;
}

const Orders = actor(
  import.meta,
  "Orders",
  class {
    readonly #database: DatabaseSync;
    constructor(file: string) {
      this.#database = new DatabaseSync(file);
      this.#database.exec("create table if not exists orders (customer text, amount integer)");
    }
    add({ customer, amount }: Order): void {
      this.#database.prepare("insert into orders values (?, ?)").run(customer, amount);
    }
    largestFirst(): Order[] {
      return this.#database.prepare("select * from orders order by amount desc").all() as unknown as Order[];
    }
  },
);

/** Parses a line such as "Ada 100" and adds the order. */
const addOrder = task(import.meta, "addOrder", async (line: string) => {
  const orders = await Orders.lookup("orders");
  const [customer, amount] = line.split(" ") as [string, string];
  await orders.add({ customer, amount: Number(amount) });
});

if (!isWorker) {
  await using pool = await Pool.open("database", { workers: 2, capacity: "16MiB", lifetime: "last-close" });
  // To survive crashes, use a file instead of ":memory:" and add `restarts: 3`.
  await using orders = await Orders.create({ name: "orders", args: [":memory:"] });
  await pool.map(addOrder, ["Ada 100", "Ben 250", "Cleo 700", "Ada 150"]);
  const all = await orders.largestFirst();
  console.log(`${all.length} orders, ${all.reduce((sum, { amount }) => sum + amount, 0)} in total`);
  console.log(`the largest order is from ${all[0]!.customer}`);
}

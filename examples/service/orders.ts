// Takes orders from the queue, and stores the outcome of each under a name, where the web processes wait for it.
import { Pool, TaskError } from "plasmid-store/tasks";
import { log, type Outcome, openShop, stopRequested } from "./shop.ts";
import { renderInvoice } from "./tasks.ts";

const stopped = stopRequested();
using shop = openShop();
await using pool = await Pool.open("shop", { workers: 1 });

const consumer = shop.orders.each(
  async (order, { attempts, signal }) => {
    const outcome: Outcome = await pool.run(renderInvoice.with({ signal }), order).then(
      invoice => ({ invoice, attempts }),
      error => {
        // Another attempt would not repair a template. After any other error, the queue delivers the order again.
        if (!(error instanceof TaskError)) throw error;
        return { error: String(error.cause) };
      },
    );
    // A second delivery of the order replaces the outcome with an equal one.
    await shop.store.putAsync(outcome, { name: `outcomes/${order.id}`, replace: true });
  },
  { concurrency: 4, onError: error => log("retrying", { error: String(error) }) },
);
log("consuming");
await stopped;
await consumer.stop({ timeout: "1s" });

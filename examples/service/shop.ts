// What the processes of the service share.
import { type Current, Store } from "plasmid-store";
import { Cache } from "plasmid-store/cache";
import { Channel } from "plasmid-store/channel";

export interface Settings {
  tax: { percent: number };
  /** The name of the template for invoices. */
  template: string;
}

export interface Product {
  cents: number;
  stock: number;
}

export interface Order {
  id: string;
  product: string;
  quantity: number;
  cents: number;
  template: string;
}

export type Outcome = { invoice: string; attempts: number } | { error: string };

export const DEFAULT_SETTINGS: Settings = { tax: { percent: 20 }, template: "plain" };

export interface Shop extends Disposable {
  /** Has the names `settings`, `products/ID`, `images/ID`, `templates/NAME` and `outcomes/ID`. */
  readonly store: Store;
  readonly settings: Current<Settings>;
  readonly prices: Cache<number | undefined>;
  readonly orders: Channel<Order>;
}

export function openShop(): Shop {
  using stack = new DisposableStack();
  const store = stack.use(Store.open("shop", { capacity: "16MiB", lifetime: "last-close" }));
  const settings = store.current<Settings>("settings");
  const prices = stack.use(Cache.open<number | undefined>("prices", { capacity: "4MiB", lifetime: "last-close" }));
  const orders = stack.use(Channel.open<Order>(store, "orders"));
  const opened = stack.move();
  return { store, settings, prices, orders, [Symbol.dispose]: () => opened.dispose() };
}

export function log(event: string, details: object = {}): void {
  console.log(JSON.stringify({ event, pid: process.pid, ...details }));
}

/** Resolves at Ctrl-C or SIGTERM, or when the parent process has died. */
export function stopRequested(): Promise<unknown> {
  // The channel to the parent must not keep this process alive afterwards.
  return new Promise(resolve => process.on("SIGINT", resolve).on("SIGTERM", resolve).on("disconnect", resolve)).finally(
    () => process.connected && process.disconnect!(),
  );
}

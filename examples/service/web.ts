// One web process. Any of them can answer any request, because all state is in shared memory.
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer, json, text } from "node:stream/consumers";
import { StoreFullError, TimedOutError } from "plasmid-store";
import { Pool, TaskError } from "plasmid-store/tasks";
import { DEFAULT_SETTINGS, log, type Outcome, openShop, type Product, type Settings, stopRequested } from "./shop.ts";
import { brightness } from "./tasks.ts";

const stopped = stopRequested();
using shop = openShop();
const { store, settings, prices, orders } = shop;
await using pool = await Pool.open("shop", { workers: 1 });

class SoldOutError extends Error {}

/** Returns the body of the response; undefined for status 404. */
type Route = (id: string, request: IncomingMessage, query: URLSearchParams) => unknown;

// A real service would authenticate these requests, and validate their bodies.
const routes: Record<string, Route> = {
  "GET settings": () => settings.value ?? DEFAULT_SETTINGS,
  "PATCH settings": async (_, request) => {
    const changes = (await json(request)) as Partial<Settings>;
    const next = await store.updateAsync<Settings>("settings", old => ({ ...DEFAULT_SETTINGS, ...old, ...changes }));
    prices.clear();
    return next;
  },
  "DELETE settings": () => {
    store.free("settings");
    prices.clear();
    return DEFAULT_SETTINGS;
  },

  "GET products": id => store.peek(`products/${id}`),
  "PUT products": async (id, request) => {
    await save(`products/${id}`, await json(request));
    prices.delete(id);
    return true;
  },
  "DELETE products": id => {
    const existed = store.free(`products/${id}`);
    prices.delete(id);
    return existed || undefined;
  },
  "GET prices": priceOf,

  "PUT templates": async (id, request) => save(`templates/${id}`, await text(request)),
  "POST orders": async (product, _, query) => {
    const quantity = Number(query.get("quantity") ?? 1);
    const price = await priceOf(product);
    if (price === undefined) return undefined;
    await changeStock(product, -quantity);
    const { template } = settings.value ?? DEFAULT_SETTINGS;
    const order = { id: randomUUID(), product, quantity, cents: quantity * price, template };
    await orders.send(order).catch(async error => {
      await changeStock(product, quantity);
      throw error;
    });
    return order;
  },
  "GET orders": (id, _, query) =>
    store.get<Outcome>(`outcomes/${id}`, { timeout: Number(query.get("wait") ?? 10_000) }),

  "PUT images": async (id, request) => save(`images/${id}`, await buffer(request)),
  "DELETE images": id => store.free(`images/${id}`) || undefined,
  "GET brightness": (_, __, query) => {
    const images = query.getAll("image").map(id => store.find<Uint8Array>(`images/${id}`));
    return images.every(image => image !== undefined) ? pool.map(brightness, images) : undefined;
  },
};

async function save(name: string, value: unknown): Promise<true> {
  using _ = await store.putAsync(value, { name, replace: true, timeout: "1s" });
  return true;
}

function priceOf(id: string): Promise<number | undefined> {
  return prices.getOrSet(id, () => {
    log("pricing", { product: id });
    const { percent } = (settings.value ?? DEFAULT_SETTINGS).tax;
    const product = store.peek<Product>(`products/${id}`);
    return product && Math.round((product.cents * (100 + percent)) / 100);
  });
}

function changeStock(id: string, change: number): Promise<Product> {
  return store.updateAsync<Product>(`products/${id}`, product => {
    if (product === undefined || product.stock + change < 0) throw new SoldOutError(`${id} is sold out`);
    return { ...product, stock: product.stock + change };
  });
}

function statusOf(error: unknown): number {
  if (error instanceof SyntaxError) return 400;
  if (error instanceof SoldOutError) return 409;
  if (error instanceof TaskError) return 422;
  if (error instanceof TimedOutError) return 504;
  return error instanceof StoreFullError ? 507 : 500;
}

async function answer(request: IncomingMessage): Promise<[status: number, body: unknown]> {
  try {
    const { pathname, searchParams } = new URL(request.url!, "http://localhost");
    const [, kind, id = ""] = pathname.split("/");
    const body = await routes[`${request.method} ${kind}`]?.(id, request, searchParams);
    return body === undefined ? [404, { error: "not found" }] : [200, body];
  } catch (error) {
    return [statusOf(error), { error: String(error instanceof TaskError ? error.cause : error) }];
  }
}

await using server = createServer(async (request, response) => {
  const [status, body] = await answer(request);
  response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body));
}).listen(Number(process.argv[2]), "127.0.0.1");
await once(server, "listening");
log("listening", { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` });
await stopped;

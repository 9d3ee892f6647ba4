// The work that runs in the workers of a pool.
import { Pool, task } from "plasmid-store/tasks";
import { log, type Order } from "./shop.ts";

/** Fills in the order's template, such as "{quantity} x {product}". Waits if that has not been uploaded yet. */
export const renderInvoice = task(
  import.meta,
  "renderInvoice",
  async (order: Order) => {
    log("rendering", { order: order.id });
    const template = await Pool.current.store.get<string>(`templates/${order.template}`);
    return template.replaceAll(/\{(\w+)\}/g, (_, field: string) => {
      if (!Object.hasOwn(order, field)) throw new RangeError(`an order has no ${field}`);
      return String(order[field as keyof Order]);
    });
  },
  { idempotent: true },
);

/** The mean of an image's bytes, which the task reads in place. */
export const brightness = task(import.meta, "brightness", (pixels: Uint8Array) => {
  if (pixels.length === 0) throw new RangeError("the image is empty");
  return pixels.reduce((sum, pixel) => sum + pixel, 0) / pixels.length;
});

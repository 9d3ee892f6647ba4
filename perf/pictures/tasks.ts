/** The tasks in the picture of the server's page. They only sleep. */
import { task } from "../../src/tasks/index.ts";

const sleep = (maxMs: number) => Bun.sleep(maxMs * (0.3 + 0.7 * Math.random()));

export const resizeImage = task(import.meta, "resizeImage", async (id: number) => {
  await sleep(500);
  if (id % 13 === 0) throw new RangeError(`photos/${id}.jpg is not a JPEG file`);
});

export const embedText = task(import.meta, "embedText", (_id: number) => sleep(1000));

export const sendEmail = task(import.meta, "sendEmail", (_id: number) => sleep(150));

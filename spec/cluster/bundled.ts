/** A module that imports the package by its name, as those of users do. It travels to other nodes with all that it imports. */
import { actor, Pool, task } from "plasmid-store/tasks";
import { inBundle } from "./bundled-part.ts";

export const place = task(import.meta, "place", (text: string) => [process.pid, inBundle(text)]);

const Echo = actor(
  import.meta,
  "Echo",
  class {
    say = inBundle;
    async relay(text: string): Promise<string> {
      await using other = await Echo.create();
      return await other.say((await Pool.current.get(place.submit(text)))[1] as string);
    }
  },
);

export const echo = task(import.meta, "echo", async (text: string) => {
  await using made = await Echo.create();
  return [await made.say(text), new Error().stack];
});

export const relay = task(import.meta, "relay", async (text: string) => {
  await using made = await Echo.create();
  return await made.relay(text);
});

import { expect, test } from "bun:test";
import { useClock } from "../../../src/runtime/time/clock.ts";
import { ClientOutbox } from "../../../src/server/tasks/client-outbox.ts";
import { SimulatedClock } from "../../support/simulated-clock.ts";

test("count messages are batched while the client has room in its queue, but are never delayed behind another message", async () => {
  const clock = new SimulatedClock();
  using _clock = useClock(clock);
  const written: string[] = [];
  const outbox = new ClientOutbox({ bufferedBytes: 0, write: text => void written.push(String(text)) });
  const take = () =>
    written.splice(0).flatMap(text =>
      text
        .trim()
        .split("\n")
        .map(line => JSON.parse(line)),
    );
  const call = (isUnhurried: boolean) => {
    outbox.setUnhurried(isUnhurried);
    outbox.send({ taken: 1 });
    outbox.send({ ended: 1 });
  };
  for (let i = 0; i < 3; i++) call(true);
  expect(take()).toEqual([]);
  await clock.advance(5);
  expect(take()).toEqual([{ taken: 3 }, { ended: 3 }]);

  const ones = [{ taken: 1 }, { ended: 1 }];
  for (const urgent of [{ ended: 1, failed: 1 }, { stopping: true }, { taken: 1, otherWorkers: 2 }] as const) {
    call(true);
    outbox.send(urgent);
    expect(take()).toEqual([...ones, urgent]);
  }
  outbox.send({ taken: 1, otherWorkers: 2 });
  expect(take()).toEqual([]);
  call(false);
  expect(take()).toEqual([{ taken: 1 }, ...ones]);
  outbox.send({ taken: 1, otherWorkers: 5 });
  outbox.setUnhurried(true);
  outbox.send({ taken: 1, otherWorkers: 2 });
  expect(take().map(({ otherWorkers }) => otherWorkers)).toEqual([5, 2]);
});

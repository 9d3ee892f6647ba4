/** Adds random actors to a scenario. */

import type { Amounts } from "../../../src/tasks/state-machine/resources.ts";
import type { Random } from "../../support/random.ts";
import { type ActorSetup, type ClientCall, INCIDENTS, type Incident, type Scenario, troubleMsOf } from "./scenario.ts";
import { programOf } from "./sketch.ts";

/** The incidents that cost an actor its node. */
const LOSSES = ["kill", "crash", "restart", "drain", "drain", "partition", "longPause"] as const;

export function withActors(scenario: Scenario, random: Random): Scenario {
  const oneIn = (count: number) => random(count) === 0;
  const pick = <T>(...choices: readonly T[]) => choices[random(choices.length)]!;
  const owners = [...new Set(scenario.calls.map(({ owner }) => owner))];
  const { nodes } = scenario;
  const others = [...nodes.keys()].filter(index => !owners.includes(index));
  // The seeds that tests name depend on these draws.
  for (const _ of others) random(5);
  const calls = [...scenario.calls];
  const incidents = [...scenario.incidents];
  for (let count = others.length > 0 ? pick(0, 1, 1, 2) : 0; count > 0; count--) {
    const type: Incident["type"] = pick(...LOSSES);
    const ms = pick<number>(...INCIDENTS[type], INCIDENTS[type].at(-1)!);
    incidents.push({ at: random(pick(100, 400, 1500)), type, ms, node: pick(...others), target: pick(0, 60) });
  }
  const calmAt = Math.max(0, ...incidents.map(incident => incident.at + troubleMsOf(incident)));
  // Above those of the scenario's tasks.
  let lastId = 1000;

  function actorOf(index: number): ActorSetup {
    const [owner, client, at] = [pick(...owners), pick(1, 1, 2), pick(0, 0, 30, 200)];
    const resources = pick<Amounts | undefined>(undefined, undefined, { gpu: 0.5 }, { gpu: 1 });
    const near = oneIn(resources === undefined ? 4 : 2) ? undefined : pick(...others, ...others, random(nodes.length));
    const options = { cpus: pick(0, 0, 1, 1, 2), ...(resources && { resources }) };
    const [crashes, cancels, waits] = [oneIn(3), oneIn(3), !oneIn(3)];
    const own: ClientCall[] = [];
    let time: number = at;
    for (const start of [at, pick(at, 300, 1500), pick(at, calmAt)]) {
      time = Math.max(time, start);
      for (let count = pick(1, 3, 8); count > 0; count--) {
        const tasks: number[] = [];
        time += pick(0, 0, 0, 5, 60);
        if (waits && oneIn(4)) {
          // As in `params.apply(gradient.submit(params))`.
          const steps = [pick(0, 25), pick(0, 3)].map(ms => ({ type: "call", actor: index, ms }) as const);
          const near = oneIn(3) ? random(nodes.length) : undefined;
          const program = programOf({ steps, near, bytes: 0, obeys: oneIn(2) }, ++lastId);
          tasks.push(calls.push({ at: time++, owner, client, program }) - 1);
        } else if (waits && oneIn(5)) {
          const earlier = [...calls.keys()].filter(i => calls[i]!.owner === owner && calls[i]!.at < time);
          if (earlier.length > 0) tasks.push(pick(...earlier));
        }
        own.push({
          at: time,
          caller: pick(1, 1, 2),
          tasks,
          calls: waits && own.length > 0 && oneIn(6) ? [random(own.length)] : [],
          ms: pick(0, 0, 3, 25, 60, oneIn(8) ? 1500 : 0),
          crashes: crashes && oneIn(8),
          cancelMs: cancels && oneIn(4) ? pick(0, 5, 40, 500) : undefined,
        });
      }
    }
    const isCutShort = oneIn(6);
    return {
      at,
      owner,
      client,
      program: oneIn(5) ? undefined : programOf({ options, near, bytes: 0, module: pick("a", "a", "b") }, ++lastId),
      restarts: pick(0, 1, 3, 3, Infinity, Infinity),
      concurrency: pick(1, 1, 2, 3),
      fates: oneIn(3) ? [0, 1, 2, 3].map(i => (oneIn(i === 0 ? 6 : 2) ? pick("throws", "crashes") : undefined)) : [],
      crashesAt: Array.from({ length: pick(0, 0, 0, 1, 2) }, () => random(pick(200, 1500))),
      calls: own,
      until: isCutShort ? random(time + 1) : time + pick(0, 1500),
      isCutShort,
    };
  }

  const actors = Array.from({ length: pick(1, 1, 2, 3) }, (_, index) => actorOf(index));
  return { ...scenario, nodes, calls, actors, incidents };
}

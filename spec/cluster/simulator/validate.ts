import { MAX_OFFERS } from "../../../src/cluster/tasks/core/offers.ts";
import type { State } from "../../../src/cluster/tasks/core/state.ts";
import { TOLERANCE } from "../../../src/tasks/state-machine/budgets.ts";
import { isAway } from "../../../src/tasks/state-machine/job.ts";

/**
 * Derives every index and counter again from the tasks and guests. Call it once all effects have been performed.
 *
 * @throws Error that names the first one that differs
 */
export function validate(state: State): void {
  validateTasks(state);
  validateGuests(state);
  for (const session of state.sessions.values()) {
    check(state.claiming.has(session) === session.claims.length > 0, "the sessions with claims");
    check(state.sending.has(session) || (session.outbox.length === 0 && !session.batch), "the sessions that send");
  }
  for (const session of [...state.sending, ...state.claiming])
    check(state.sessions.get(session.node) === session, "an ended session");
}

function validateTasks({ tasks, lanes, overflows, sessions, parked }: State): void {
  for (const [job, { state, lane, session }] of tasks) {
    check(isAway(job.state), "the job of a task");
    check((state === "offered") === (lane !== undefined && lanes.get(lane.name) === lane), "the lane of a task");
    check((state === "granted") === (session?.granted.has(job.number) === true), "the session of a task");
    check(job.node === session?.node && sessions.get(job.node!) === session, "the node of a job");
  }
  const count = (state: string) => [...tasks.values()].filter(task => task.state === state).length;
  check(sum([...lanes.values()].map(({ jobs }) => jobs.size)) === count("offered"), "the sizes of the lanes");
  check(sum([...sessions.values()].map(({ granted }) => granted.size)) === count("granted"), "the granted tasks");
  check(parked.size === count("parked"), "the parked tasks");
  for (const { offers } of [...overflows.values(), ...lanes.values()])
    check(offers.size <= MAX_OFFERS, "the window of offers");
}

function validateGuests({ guests, sessions, preparing, unannounced, guestResources }: State): void {
  const all = [...guests];
  for (const guest of all) {
    const { state, client, grant } = guest;
    const isListed = sessions.get(client.owner)?.guests.get(grant.number) === guest;
    check(state !== "gone" && isListed === (state !== "detached"), "the session of a guest");
    check(client.guestCount === all.filter(other => other.client === client).length, "the guests of a client");
  }
  for (const session of sessions.values())
    for (const guest of session.guests.values()) check(guests.has(guest), "the guests of a session");
  for (const guest of preparing) check(guests.has(guest), "the guests that are being prepared");
  for (const guest of unannounced) check(guest.state === "arriving" || guest.state === "scheduled", "the generators");
  for (const [name, used] of guestResources.used) {
    const needed = sum(all.map(({ grant }) => grant.call.options.resources?.[name] ?? 0));
    check(Math.abs(used - needed) <= TOLERANCE * Math.max(1, needed), `the guests' use of "${name}"`);
  }
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((a, b) => a + b, 0);
}

function check(isValid: boolean, what: string): void {
  if (!isValid) throw new Error(`The task queue's state is invalid: ${what}`);
}

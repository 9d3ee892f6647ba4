import { MAX_OFFERS } from "../../../src/cluster/tasks/state-machine/offers.ts";
import type { State } from "../../../src/cluster/tasks/state-machine/state.ts";
import { isAway } from "../../../src/tasks/state-machine/job.ts";
import { TOLERANCE } from "../../../src/tasks/state-machine/resources.ts";

/**
 * Derives every index and counter again from the tasks and guests. Call it once all effects have been performed.
 *
 * @throws Error that names the first one that differs
 */
export function validate(state: State): void {
  validateTasks(state);
  validateGuests(state);
  for (const dialog of state.dialogs.values()) {
    check(state.bidding.has(dialog) === dialog.bids.length > 0, "the dialogs with bids");
    check(state.sending.has(dialog) || (dialog.outbox.length === 0 && !dialog.batch), "the dialogs that send");
  }
  for (const dialog of [...state.sending, ...state.bidding])
    check(state.dialogs.get(dialog.node) === dialog, "an ended dialog");
}

function validateTasks({ tasks, groups, surpluses, dialogs, parked }: State): void {
  for (const [job, { state, group, dialog }] of tasks) {
    check(isAway(job.state), "the job of a task");
    check((state === "offered") === (group !== undefined && groups.get(group.name) === group), "the group of a task");
    check((state === "granted") === (dialog?.granted.has(job.number) === true), "the dialog of a task");
    check(job.node === dialog?.node && dialogs.get(job.node!) === dialog, "the node of a job");
  }
  const count = (state: string) => [...tasks.values()].filter(task => task.state === state).length;
  check(sum([...groups.values()].map(({ jobs }) => jobs.size)) === count("offered"), "the sizes of the groups");
  check(sum([...dialogs.values()].map(({ granted }) => granted.size)) === count("granted"), "the granted tasks");
  check(parked.size === count("parked"), "the parked tasks");
  for (const { offers } of [...surpluses.values(), ...groups.values()])
    check(offers.size <= MAX_OFFERS, "the window of offers");
}

function validateGuests({ guests, dialogs, preparing, unannounced, guestResources }: State): void {
  const all = [...guests];
  for (const guest of all) {
    const { state, client, grant } = guest;
    const isListed = dialogs.get(client.owner)?.guests.get(grant.number) === guest;
    check(state !== "gone" && isListed === (state !== "detached"), "the dialog of a guest");
    check(client.guestCount === all.filter(other => other.client === client).length, "the guests of a client");
  }
  for (const dialog of dialogs.values())
    for (const guest of dialog.guests.values()) check(guests.has(guest), "the guests of a dialog");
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

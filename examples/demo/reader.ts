/** Defines the task that runs one query in a worker process, reading the flights directly from shared memory. */
import { Pool, task } from "plasmid-store/tasks";
import { now } from "./clock.ts";
import type { Flights } from "./flights.ts";
import { type Answers, type Question, questions } from "./questions.ts";

export interface Reader {
  question: Question;
  answer: Answers[Question];
  pid: number;
  getMs: number;
  getAgainMs: number[];
  answerMs: number;
}

/** A single get could coincide with the garbage collection that the first one triggers. */
const laterGets = 9;

/** Keeps the flights' arrays from being garbage collected until the main process has measured the worker's memory. */
const held = new Set<Flights>();

/** Answers one question in a worker. */
export const ask = task(import.meta, "ask", async (question: Question): Promise<Reader> => {
  const { store } = Pool.current;
  // Let the process that ran last finish compiling and collecting.
  await Bun.sleep(50);
  const started = now();
  const flights = await store.get<Flights>("flights");
  const got = now();
  const getAgainMs: number[] = [];
  while (getAgainMs.length < laterGets) {
    const before = now();
    await store.get("flights");
    getAgainMs.push(now() - before);
  }
  const gotAgain = now();
  const answer = questions[question](flights);
  const answerMs = now() - gotAgain;
  held.add(flights);
  return { question, answer, pid: process.pid, getMs: got - started, getAgainMs, answerMs };
});

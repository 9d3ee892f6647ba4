import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type DataSet, vega } from "./data.ts";

const ROOT = join(import.meta.dir, "../..");

/**
 * Real data of many kinds, from packages with fixed versions. Each set is a tree, as `JSON.parse` returns it.
 * docs/internals/benchmark-harness.md credits the sources.
 */
export const NPM_DATA: Readonly<Record<string, DataSet>> = {
  "npm-topology": { about: "a topology of the countries", make: () => json("world-atlas/countries-50m.json") },
  "npm-mime": { about: "the media types", make: () => json("mime-db/db.json") },
  "npm-ast": { about: "the syntax tree of a module", make: syntaxTree },
  "npm-api": { about: "an OpenAPI description", make: () => json("@readme/oas-examples/3.1/json/readme.json") },
  "npm-schema": { about: "a JSON Schema", make: () => json("@biomejs/biome/configuration_schema.json") },
  "npm-lock": { about: "a lock file", make: () => Bun.JSONC.parse(readFileSync(join(ROOT, "bun.lock"), "utf8")) },
  "npm-features": { about: "a GeoJSON collection of earthquakes", make: () => vega("earthquakes.json") },
  "npm-events": { about: "webhook messages", make: () => json("@octokit/webhooks-examples/ghes-33/index.json") },
  "npm-messages": {
    about: "a compiler's messages in German",
    make: () => json("typescript-5.9/lib/de/diagnosticMessages.generated.json"),
  },
  "npm-metrics": { about: "labelled metrics of flights", make: flightMetrics },
  "npm-dom": { about: "a manual as a virtual DOM", make: virtualDom },
};

function text(path: string): string {
  return readFileSync(join(ROOT, "node_modules", path), "utf8");
}

function json(path: string): unknown {
  return JSON.parse(text(path));
}

/** Removes classes and shared objects, which JSON would not preserve. */
function asJson(value: unknown): unknown {
  return JSON.parse(JSON.stringify(value));
}

async function syntaxTree(): Promise<unknown> {
  const { parse } = await import("acorn");
  return asJson(parse(text("commander/lib/command.js"), { ecmaVersion: 2025, sourceType: "module" }));
}

interface Flight {
  origin: string;
  destination: string;
  delay: number;
  distance: number;
}

async function flightMetrics(): Promise<unknown> {
  const { Counter, Histogram, Registry } = await import("@prometheus-io/client");
  const registry = new Registry();
  const common = { registers: [registry], labelNames: ["origin", "destination"] };
  const miles = new Counter({ ...common, name: "flown_miles_total", help: "Distance flown." });
  const delays = new Histogram({ ...common, name: "delay_minutes", help: "Delay.", buckets: [0, 5, 15, 30, 60, 120] });
  for (const { origin, destination, delay, distance } of vega("flights-5k.json") as Flight[]) {
    miles.inc({ origin, destination }, distance);
    delays.observe({ origin }, delay);
  }
  return asJson(await registry.getMetricsAsJSON());
}

function virtualDom(): unknown {
  return asJson(Bun.markdown.react(text("commander/Readme.md")));
}

import { expect, test } from "bun:test";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";

test("errors keep their names in a minified bundle", async () => {
  const built = await Bun.build({
    entrypoints: [join(root, "src", "base", "errors.ts"), join(root, "src", "codec", "wire", "errors.ts")],
    minify: true,
    target: "bun",
  });
  const names: string[] = [];
  for (const output of built.outputs) {
    const url = `data:text/javascript;base64,${Buffer.from(await output.text()).toString("base64")}`;
    for (const [name, value] of Object.entries(await import(url))) {
      if (!((value as typeof Error).prototype instanceof Error)) continue; // a function
      const error = Object.create((value as typeof Error).prototype) as Error;
      expect(error.name).toBe(name);
      names.push(name);
    }
  }
  expect(names).toContain("DecodeError");
  expect(names.length).toBeGreaterThan(30);
});

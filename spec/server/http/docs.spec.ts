import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { FORM_TYPES } from "../../../src/server/http/response-formats.ts";

const page = readFileSync(join(root, "docs/reference/http.md"), "utf8");

test("docs/reference/http.md lists each media type", () => {
  for (const type of FORM_TYPES) expect(page).toContain(`| \`${type}\` |`);
});

import { join } from "node:path";
import { analyse } from "scslre";
import ts from "typescript-5.9";
import type { CommandResult } from "../command.ts";
import { root } from "../paths.ts";

/** Returns a finding for each regular expression literal in a module that takes more than linear time on some input. */
export function slowRegexesIn(file: string, text: string): string[] {
  const module = ts.createSourceFile(file, text, ts.ScriptTarget.Latest);
  const findings: string[] = [];
  const visit = (node: ts.Node): void => {
    ts.forEachChild(node, visit);
    if (!ts.isRegularExpressionLiteral(node)) return;
    const end = node.text.lastIndexOf("/");
    const { reports } = analyse({ source: node.text.slice(1, end), flags: node.text.slice(end + 1) });
    const worst = reports.find(({ exponential }) => exponential) ?? reports[0];
    if (worst === undefined) return;
    const line = module.getLineAndCharacterOfPosition(node.getStart(module)).line + 1;
    const time = worst.exponential ? "exponential" : "quadratic";
    findings.push(
      `${file}:${line} ${node.text} takes ${time} time on a run of ${JSON.stringify(worst.character.pick)}`,
    );
  };
  visit(module);
  return findings;
}

/** Checks the package's regular expressions for superlinear time, since nearly all their input may be untrusted. */
export async function lintRegexes(changed?: readonly string[]): Promise<CommandResult> {
  const findings: string[] = [];
  const files = [...new Bun.Glob("src/**/*.{ts,js}").scanSync(root)].sort();
  const hasNewRules = changed?.some(path => path.startsWith("scripts/lint/"));
  for (const file of changed === undefined || hasNewRules ? files : files.filter(file => changed.includes(file)))
    findings.push(...slowRegexesIn(file, await Bun.file(join(root, file)).text()));
  return { code: findings.length > 0 ? 1 : 0, output: findings.map(finding => `${finding}\n`).join("") };
}

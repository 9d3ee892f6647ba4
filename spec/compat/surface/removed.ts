/** Returns the names of the recorded facts that are gone. The members of a removed type, command or route don't count. */
export function removedNames(recorded: readonly string[], current: ReadonlySet<string>): string[] {
  const removed = recorded.filter(fact => !current.has(fact));
  const isMemberOf = (fact: string, owner: string) =>
    fact.startsWith(owner) && /^[ .#(:{]/.test(fact.slice(owner.length));
  const outermost = removed.filter(fact => !removed.some(owner => isMemberOf(fact, owner)));
  return [...new Set(outermost.map(nameOf))];
}

/** The last word of a fact, apart from the position or default of a parameter, a flag's value and a metric's labels. */
function nameOf(fact: string): string {
  return wordsOf(fact.replace(/\(\d*\)|=[^ ]*\)$| VALUE$|\{.*\}$/g, "")).at(-1)!;
}

/** Returns the words between backticks in the first section of a changelog, which is about the coming release. */
export function quotedNames(changelog: string): Set<string> {
  const section = changelog.split(/^## /m)[1]!;
  return new Set(section.match(/`[^`\n]+`/g)?.flatMap(wordsOf));
}

function wordsOf(text: string): string[] {
  return text.match(/[\w-]+/g) ?? [];
}

/** Whether an error's `line` or `column` is JavaScriptCore's own: a number that the stack trace does not contradict. */
export function isThrowSite(error: object, key: string): boolean {
  const { stack, sourceURL, [key]: position } = error as Record<string, unknown>;
  if (typeof position !== "number") return false;
  const afterFile = typeof stack === "string" ? stack.split(`${sourceURL}:`, 2)[1] : undefined;
  const named = /^(?<line>\d+)(?::(?<column>\d+))?/.exec(afterFile ?? "")?.groups?.[key];
  return named === undefined || +named === position;
}

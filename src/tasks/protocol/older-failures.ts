/** The only code that interprets the text of a failure. Earlier releases lack these fields, and their wording is fixed. */

/** `FailureData.isNameTaken`, for 0.4 and earlier. */
export function wasNameTaken(message: string): boolean {
  return /^The name ".*" belongs to another actor/s.test(message);
}

/** `FailureData.isRequested`, for 0.5 and earlier. */
export function wasRequested(kind: string, message: string): boolean {
  if (kind === "actor") return message.includes("or its pool closed");
  return kind === "cancelled" && !/" was cancelled(: its? (took|module)| by )/.test(message);
}

/**
 * The module whose code is about to read values, if that is known. A worker may serve several applications, so this selects
 * among the copies of a package.
 */
export const reader: { file: string | undefined } = { file: undefined };

/** Writes what went wrong to the server's log. */
export type Report = (what: string, reason: unknown) => void;

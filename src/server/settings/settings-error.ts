/** An invalid setting of `plasmid serve`. The message names its source. */
export class SettingsError extends Error {}

/** The settings are valid, but another process is already using the socket, port or store. */
export class OccupiedError extends SettingsError {}

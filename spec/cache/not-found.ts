export class NotFoundError extends Error {
  readonly details: unknown;

  constructor(details: unknown) {
    super("not found");
    this.details = details;
  }
}

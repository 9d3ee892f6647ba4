// Recorded stores name these exports after this file's path in the package `shop`, so neither may change.

export class Currency {
  static readonly EUR = new Currency("EUR");
  static readonly USD = new Currency("USD");

  constructor(readonly code: string) {}
}

export class Money {
  static readonly ZERO = Object.freeze(new Money(0));

  constructor(
    readonly cents: number,
    readonly currency = Currency.EUR,
  ) {}

  static parse(text: string): Money {
    return new Money(Math.round(100 * Number(text)));
  }
}

export class PaymentError extends RangeError {
  constructor(readonly missing: Money) {
    super("declined");
  }
}

export function format({ cents, currency }: Money): string {
  return `${(cents / 100).toFixed(2)} ${currency.code}`;
}

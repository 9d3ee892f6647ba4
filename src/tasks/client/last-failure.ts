import { attempt } from "../../base/attempt.ts";
import { timeouts } from "../../base/timeouts.ts";
import { warn } from "../../base/warnings.ts";
import { ignore } from "../../rpc/dispatch.ts";
import { startTimeout } from "../../runtime/time/clock.ts";

const ADVICE =
  "If that error is leaving the block, it appears only after this wait. To leave at once, write: " +
  "catch (error) { await pool.close({ drain: false }); throw error; }";

/** Disposal cannot see the error that ends its block, and may delay it for long. So a slow one shows the last error. */
export class LastFailure {
  /** Only the text, because an error may retain refs and views. */
  text: string | undefined;

  /** Remembers the error of a call or a wait, and returns it. */
  note(error: unknown): unknown {
    this.text = attempt(() => String(error)) ?? this.text;
    return error;
  }

  /** Returns a promise that settles like `wait`, so that its rejection can still be unhandled. */
  watch<T>(wait: Promise<T>): Promise<T> {
    return wait.then(undefined, this.#rethrow);
  }

  readonly #rethrow = (error: unknown): never => {
    throw this.note(error);
  };

  /** Warns of the calls that `countCalls` finds after a while, unless the result has been disposed of by then. */
  warnIfSlow(what: string, countCalls: () => Promise<number>): Disposable {
    // Calls that fail during the wait have not ended the block.
    const earlier = this.text;
    const check = async () => {
      const [count, text] = [await countCalls(), earlier ?? this.text];
      if (count === 0 || text === undefined) return;
      this.text = undefined;
      const calls = `${count} ${count === 1 ? "call" : "calls"}`;
      warn("PLASMID_SLOW_CLOSE", `${what} is still waiting for ${calls}, after this error: ${text}\n${ADVICE}`);
    };
    const timer = startTimeout(() => void check().catch(ignore), timeouts.slowCloseMs).unref();
    return { [Symbol.dispose]: () => timer.cancel() };
  }
}

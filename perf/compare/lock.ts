/**
 * An exclusive or shared file lock. A flock(1) child process holds the lock until its stdin closes, so the lock is
 * released even if this process crashes. If flock is not installed, nothing is locked.
 */
export class Lock implements AsyncDisposable {
  readonly #child: Bun.Subprocess<"pipe", "pipe", "ignore"> | undefined;

  private constructor(child?: Bun.Subprocess<"pipe", "pipe", "ignore">) {
    this.#child = child;
  }

  /** Acquires the lock. Returns undefined after waiting `waitS` seconds, or if the signal aborts. */
  static async take(
    file: string,
    mode: "exclusive" | "shared",
    waitS: number,
    signal?: AbortSignal,
  ): Promise<Lock | undefined> {
    if (Bun.which("flock") === null) return new Lock();
    const command = ["flock", `--${mode}`, "--timeout", String(waitS), file, "sh", "-c", "echo held; exec cat"];
    // Use a separate process group, so that Ctrl-C reaches only this process.
    const child = Bun.spawn(command, { stdio: ["pipe", "pipe", "ignore"], detached: true });
    const end = () => child.kill("SIGKILL");
    signal?.addEventListener("abort", end, { once: true });
    if (signal?.aborted) end();
    const reader = child.stdout.getReader();
    const { done } = await reader.read();
    signal?.removeEventListener("abort", end);
    if (done) return undefined;
    // The child must not keep this process alive.
    await reader.cancel();
    child.stdin.unref();
    child.unref();
    return new Lock(child);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#child === undefined) return;
    this.#child.ref();
    this.#child.stdin.end();
    await this.#child.exited;
  }
}

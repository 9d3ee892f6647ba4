import { expect } from "bun:test";
import { cleanUpAfterEach, freshStore } from "../store/fresh.ts";
import { scaled } from "../support/long.ts";
import { CALLS, INTERRUPTING } from "./calls.ts";
import { pythonTest, runPython } from "./python.ts";

cleanUpAfterEach();

const OTHER_THREAD = `
import threading
thread = threading.Thread(target=lambda: say(store.get("a")), daemon=True)
thread.start()
thread.join(20)
`;

pythonTest(
  "a KeyboardInterrupt at any step of a call reaches the caller and leaves nothing held",
  async () => {
    const store = freshStore();
    const program = `${CALLS}${INTERRUPTING}
steps = [interrupt_everywhere(call, "${scaled("line", "opcode")}") for call in calls]
steps += [interrupt_everywhere(lambda: store.find("a"), "opcode")]
say(min(steps) > 30)
${OTHER_THREAD}`;
    expect(await runPython(program, store.name)).toBe("True\na");
    store.check();
  },
  60_000,
);

pythonTest(
  "interrupts from real signals, also during the cleanup of the previous one, leave nothing held",
  async () => {
    const store = freshStore();
    const program = `${CALLS}
import os, signal
def on_alarm(_, frame):
    if "plasmid_store" in frame.f_code.co_filename:
        raise KeyboardInterrupt
files = len(os.listdir("/proc/self/fd"))
signal.signal(signal.SIGALRM, on_alarm)
caught = 0
while caught < ${scaled(500, 20_000)}:
    signal.setitimer(signal.ITIMER_REAL, 0.00001, 0.00005 * (1 + caught % 7))
    for call in calls:
        try:
            call()
        except KeyboardInterrupt:
            caught += 1
signal.setitimer(signal.ITIMER_REAL, 0)
for call in calls:
    call()
gc.collect()
stats = store.stats()
say([stats["leases"], stats["handles"], len(os.listdir("/proc/self/fd")) - files])
${OTHER_THREAD}`;
    expect(await runPython(program, store.name)).toBe("[0, 0, 0]\na");
    store.check();
  },
);

pythonTest("a close that was interrupted at any step can be repeated", async () => {
  const program = `${INTERRUPTING}
store = Store.open(name)
for step in itertools.count():
    other = Store.open(name)
    ref = other.put(1)
    try:
        if not traced_once(other.close, interrupt, "opcode", step):
            break
    except KeyboardInterrupt:
        pass
    other.close()
    assert store.stats()["handles"] == 0, step
say(step > 10)
`;
  expect(await runPython(program, freshStore().name)).toBe("True");
});

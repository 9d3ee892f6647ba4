/** The advice of the package's errors is for programs on Bun. These are the same steps on the command line, and by HTTP. */
const ADVICE: readonly (readonly [program: string, commandLine: string, http: string])[] = [
  [
    "Store.list() returns the names of all stores.",
    "`plasmid ls --stores` lists all stores.",
    "GET /v1/stores lists its stores.",
  ],
  [
    "Pass { replace: true } to rebind the name, or free the other object.",
    "Use --replace, or remove the other object.",
    "Add ?replace to rebind the name, or DELETE the other object.",
  ],
  [
    "Put an object under this name first, or wait for one with get().",
    "`plasmid ls` lists the objects, and `plasmid wait` waits for one.",
    "PUT an object under this name first, or wait for one with ?wait=5s.",
  ],
  [
    "Use await get(), which waits for the seal.",
    "`plasmid wait` waits for the seal.",
    "GET it with ?wait=30s, which waits for the seal.",
  ],
  ["Close it and open a new one.", "Close it and open a new one.", "Start the server again to make it."],
  [
    "A program called free() on the object: get a ref to its replacement.",
    "A program freed it: use its name, which may have another object.",
    "Somebody freed it: use its name, which may have another object.",
  ],
  [
    "Drop refs and views, unpin or free objects, or raise the capacity with resize().",
    "Remove or unpin objects, or raise the capacity with `plasmid resize`.",
    "DELETE or unpin objects, or raise the capacity with `plasmid resize`.",
  ],
  [
    "Drop refs, or raise the capacity with resize(): the store may then have more objects.",
    "Remove objects, or run `plasmid resize`: the store may then have more objects.",
    "DELETE objects, or run `plasmid resize`: the store may then have more objects.",
  ],
  [
    "Open it without a capacity to accept the existing one, or change it with resize().",
    "Leave out the capacity to accept the existing one, or change it with `plasmid resize`.",
    "Leave out the capacity to accept the existing one, or change it with `plasmid resize`.",
  ],
  [
    "Keep the file for a report, then call Store.destroy().",
    "Keep the file for a report, then run `plasmid destroy`.",
    "Keep the file for a report, then run `plasmid destroy`.",
  ],
  [
    "Remove each pin only once; objects() shows how many an object has.",
    "`plasmid ls` shows how many pins an object has.",
    "Remove each pin only once; GET .../objects shows how many an object has.",
  ],
  [
    'Choose one before the read: import { useArrow } from "plasmid-store/arrow"; useArrow(await import("apache-arrow")).',
    "Install the package @uwdata/flechette.",
    "Install the package @uwdata/flechette for the server.",
  ],
];

/** Returns the message of an error with advice for the command line. */
export function forCommandLine(message: string): string {
  return ADVICE.reduce((text, [program, commandLine]) => text.replace(program, () => commandLine), message);
}

/** Returns the message of an error with advice for clients in any language. */
export function forHttp(message: string): string {
  return ADVICE.reduce((text, [program, , http]) => text.replace(program, () => http), message);
}

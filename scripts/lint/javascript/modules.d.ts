// Only the stage `packaging` installs Next.js, and tests the handler with it.
declare module "next/*";

declare const Deno: { version: { deno: string } } | undefined;

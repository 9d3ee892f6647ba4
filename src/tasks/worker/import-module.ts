import { existsSync } from "node:fs";
import { importFile, loaderAdvice } from "../../runtime/process/process.ts";
import { importInReplay } from "./replay.ts";

const NOT_DEPLOYED =
  "Workers need the file itself, also if a bundler has inlined it. Deploy it with what it imports (outputFileTracingIncludes in Next.js), or move it to a package that stays external (serverExternalPackages, ssr.external, --external)";

const NOT_PLAIN =
  "Workers load it without a bundler, so it cannot rely on one for aliases, plugins or file extensions, and what it imports must be deployed";

/** The codes of errors that a module has only outside a bundler or development server. */
const UNBUNDLED = /MODULE_NOT_FOUND$|^ERR_(UNKNOWN_FILE_EXTENSION|UNSUPPORTED_(DIR_IMPORT|TYPESCRIPT_SYNTAX))$/;

/** Imports a module that defines tasks or actors. */
export async function importModule(file: string): Promise<void> {
  try {
    await (importInReplay(file) ?? importFile(file));
  } catch (cause) {
    const { code, message } = Object(cause) as { code?: unknown; message?: unknown };
    const isUnbundled = typeof code === "string" && UNBUNDLED.test(code);
    const advice = existsSync(file) ? [isUnbundled && NOT_PLAIN, loaderAdvice(cause)] : [isUnbundled && NOT_DEPLOYED];
    if (!advice.some(Boolean)) throw cause;
    const Class = cause instanceof SyntaxError ? SyntaxError : cause instanceof ReferenceError ? ReferenceError : Error;
    const text = [String(message).replace(/\.$/, ""), ...advice].filter(Boolean).join(". ");
    throw Object.assign(new Class(text, { cause }), code === undefined ? {} : { code });
  }
}

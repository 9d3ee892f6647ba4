/** `bun:sqlite` for Node.js. Specs use it only as an object with native state. */
export { DatabaseSync as Database } from "node:sqlite";

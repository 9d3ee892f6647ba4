/** `bun:sqlite` for Node.js, as far as specs use it. */
import { DatabaseSync } from "node:sqlite";

export class Database extends DatabaseSync {
  query(sql: string): unknown {
    return this.prepare(sql);
  }
}

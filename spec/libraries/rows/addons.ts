/** Results of Node-API addons. Their plain objects have another layout in the engine than those of JavaScript. */
import { bySerializer, load, type Rows, serializer, type Untyped } from "../row.ts";

const image = (): Untyped => load("sharp")({ create: { width: 3, height: 2, channels: 3, background: "teal" } });

function libsql(sql: string, method: string): unknown {
  const db = new (load("libsql"))(":memory:");
  db.exec(
    "create table numbers as with recursive n(id) as (select 1 union select id + 1 from n limit 200) select * from n",
  );
  return db.prepare(sql)[method]();
}

const SELECT = "select id, 'n' || id as name, id / 4.0 as share, null as note from numbers";

function frame(): Untyped {
  const id = Array.from({ length: 200 }, (_, i) => i);
  return load("nodejs-polars").DataFrame({ id, name: id.map(i => `n${i % 7}`), at: id.map(i => ({ x: i, y: -i })) });
}

export const ADDONS: Rows = {
  "sharp: pixels with their info": {
    create: () => image().raw().toBuffer({ resolveWithObject: true }),
    use: ({ data, info }) => [info, data.toString("hex")],
  },
  "sharp: metadata and statistics": {
    create: async () => {
      const png = load("sharp")(await image().png().toBuffer());
      return [await png.metadata(), await png.stats()];
    },
    use: value => value,
  },
  "libsql: a row": { create: () => libsql(SELECT, "get"), use: value => value },
  "libsql: rows": { create: () => libsql(SELECT, "all"), use: rows => rows },
  "libsql: the result of a change": { create: () => libsql("delete from numbers", "run"), use: value => value },
  "nodejs-polars: records": { create: () => frame().toRecords(), use: rows => rows },
  "nodejs-polars: a shape and columns": { create: () => [frame().shape, frame().toObject()], use: value => value },
  "nodejs-polars: a native frame": {
    create: () => frame().inner(),
    refused: bySerializer(
      serializer(
        () => frame().inner().constructor,
        native => native.toObjects(),
        records => load("nodejs-polars").readRecords(records).inner(),
      ),
    ),
    use: native => [native.shape, native.toObjects()[5]],
  },
};

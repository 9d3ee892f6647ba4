/** Spatial and full-text indexes. */
import { imported, type Rows, required, twoBuilds, type Untyped } from "../row.ts";
import { books, NEW_BOOK, points, range } from "./samples.ts";

const box = ([x, y]: [number, number], id: number) => ({ minX: x, minY: y, maxX: x + 20, maxY: y + 20, id });
const ids = (items: Untyped[]) => items.map(({ id }) => id);

export const INDEXES: Rows = {
  "Flatbush index": imported("flatbush", {
    writesWhenUsed: true,
    create({ default: Flatbush }) {
      const index = new Flatbush(5000);
      for (const [x, y] of points(5000)) index.add(x, y, x + 2, y + 2);
      index.finish();
      return index;
    },
    use: (index, { default: Flatbush }) => [
      index instanceof Flatbush,
      index.search(100, 100, 160, 160),
      index.neighbors(500, 500, 5),
      Flatbush.from(index.data).search(0, 0, 50, 50),
    ],
  }),
  "KDBush index": imported("kdbush", {
    create({ default: KDBush }) {
      const index = new KDBush(5000, 16, Float32Array);
      for (const [x, y] of points(5000)) index.add(x, y);
      return index.finish();
    },
    use: (index, { default: KDBush }) => [
      index.range(100, 100, 160, 160),
      index.within(500, 500, 30),
      index.ArrayType === Float32Array,
      KDBush.from(index.data).within(10, 10, 40),
    ],
  }),
  "RBush tree": imported("rbush", {
    create: ({ default: RBush }) => new RBush(4).load(points(200).map(box)),
    use: tree => [ids(tree.search({ minX: 0, minY: 0, maxX: 300, maxY: 300 })), tree.collides(box([-50, -50], 0))],
    change(tree) {
      for (const item of tree.all().slice(0, 50)) tree.remove(item);
      for (const i of range(20)) tree.insert(box([-40 + i * 9, -40 + i], 1000 + i));
      return tree.all().length;
    },
  }),
  "d3 quadtree": imported("d3-quadtree", {
    refusedAt: "._x",
    create: ({ quadtree }) => quadtree(points(200)),
    use: tree => [tree.size(), tree.extent(), tree.find(500, 500), tree.find(2000, 2000, 5)],
    change: tree => tree.remove(tree.find(500, 500)).add([2001, 2001]).copy().size(),
  }),
  "mnemonist KDTree": imported("mnemonist", {
    create: ({ KDTree }) =>
      KDTree.from(
        points(100).map((point, i) => [`p${i}`, point]),
        2,
      ),
    use: tree => [tree.size, tree.nearestNeighbor([500, 500]), tree.kNearestNeighbors(3, [10, 900])],
  }),
  "MiniSearch index": imported("minisearch", {
    refusedAt: "._options.extractField",
    create({ default: MiniSearch }) {
      const index = new MiniSearch({ fields: ["title", "text"], storeFields: ["title"] });
      index.addAll(books());
      return index;
    },
    use: index => [
      ids(index.search("sea captain")),
      ids(index.search("hunt", { prefix: true })),
      index.search("whail", { fuzzy: 2 })[0]?.title,
    ],
    change(index) {
      index.add(NEW_BOOK);
      index.remove(books()[0]);
      return index.documentCount;
    },
  }),
  "Fuse.js index": twoBuilds("fuse.js", {
    refusedAt: ".options.sortFn",
    create: exports => new (exports.default ?? exports)(books(), { keys: ["title", "text"], threshold: 0.3 }),
    use: fuse =>
      ["old man", "tresure", "sea wolf"].map(query => ids(fuse.search(query).map(({ item }: Untyped) => item))),
    change(fuse) {
      fuse.add(NEW_BOOK);
      return ids(fuse.remove(({ id }: Untyped) => id === 2));
    },
  }),
  "lunr index": required("lunr", {
    create: lunr =>
      lunr((builder: Untyped) => {
        for (const field of ["title", "text"]) builder.field(field);
        for (const book of books()) builder.add(book);
      }),
    use: index =>
      ["hunting", "+sea -whale", "title:isl*", "hackar~1"].map(query =>
        index.search(query).map(({ ref }: Untyped) => ref),
      ),
  }),
  "FlexSearch index": imported("flexsearch", {
    refusedAt: ".encoder.F",
    create({ Index }) {
      const index = new Index({ tokenize: "forward" });
      for (const { id, text } of books()) index.add(id, text);
      return index;
    },
    use: index => [index.search("capt"), index.search("hunts old"), index.contain(1)],
    change: index => void index.add(NEW_BOOK.id, NEW_BOOK.text).remove(1),
  }),
  "mnemonist Trie": imported("mnemonist", {
    create: ({ Trie }) => Trie.from(["roman", "romanesque", "romulus", "ruby"]),
    use: trie => [trie.size, trie.find("rom"), trie.has("roman"), trie.has("roma")],
    change: trie => [trie.add("roma").size, trie.delete("romulus")],
  }),
};

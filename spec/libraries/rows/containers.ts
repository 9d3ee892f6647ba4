/** Trees, heaps, queues, graphs, caches and filters. */
import { imported, type Rows, required, twoBuilds, type Untyped } from "../row.ts";
import { numbers, ROADS, range, round } from "./samples.ts";

const entries = (length: number) => numbers(length).map(n => [n, `value ${n}`]);
const repeat = (count: number, step: () => unknown) => range(count).map(step);

/** Fills a cache with room for five entries, and makes an old entry the most recent. */
function warm(cache: Untyped): unknown {
  for (const key of "abcdefg") cache.set(key, { key });
  cache.get("d");
  return cache;
}
const useCache = (cache: Untyped) => [cache.size, [...cache.keys()], cache.peek("d"), cache.has("a")];
function changeCache(cache: Untyped): unknown {
  const found = cache.get("e");
  for (const key of "xyz") cache.set(key, { key });
  return found;
}

export const CONTAINERS: Rows = {
  "sorted-btree": required("sorted-btree", {
    create: ({ default: BTree }) => new BTree(entries(300), undefined, 8),
    use: tree => [
      tree.size,
      tree.get(7),
      tree.minKey(),
      tree.getRange(100, 130),
      tree.nextHigherKey(500),
      tree.checkValid(),
    ],
    change(tree) {
      const before = tree.clone();
      tree.deleteRange(0, 120, true);
      for (const i of range(30)) tree.set(125 + i / 10, "new");
      return [before.size, before.get(7)];
    },
  }),
  "sorted-btree without entries": required("sorted-btree", {
    refusedAt: "._root",
    create({ default: BTree }) {
      // Empty trees share one leaf, whose array of values grows when any tree gets an entry.
      new BTree().set(1, "first");
      return new BTree();
    },
    use: (tree, { default: BTree }) => [tree.toArray(), new BTree().size, tree.checkValid()],
    change: tree => tree.setPairs(entries(5)),
  }),
  "js-sdsl OrderedMap": imported("js-sdsl", {
    refusedAt: ".v",
    create: ({ OrderedMap }) => new OrderedMap(entries(100)),
    use: map => [
      map.size(),
      map.getElementByKey(7),
      map.lowerBound(500).pointer[0],
      map.find(-1).equals(map.end()),
      [...map].slice(0, 5),
    ],
    change: map => [map.eraseElementByKey(7), map.setElement(-1, "new")],
  }),
  "js-sdsl Deque": imported("js-sdsl", {
    create: ({ Deque }) => new Deque(numbers(50), 8),
    use: deque => [deque.size(), deque.front(), deque.back(), deque.getElementByPos(20), [...deque]],
    change: deque => [repeat(20, () => deque.pushFront(-1)), deque.popBack()],
  }),
  "js-sdsl HashMap with objects as keys": imported("js-sdsl", {
    refusedAt: ".map.HASH_TAG",
    create({ HashMap }) {
      const keys = [{ id: 1 }, { id: 2 }];
      return { keys, map: new HashMap([...keys.map(key => [key, key.id]), ["text", 3]]) };
    },
    use: ({ keys, map }) => [map.size(), [...keys, "text", { id: 1 }].map(key => map.getElementByKey(key))],
    change: ({ keys, map }) => [map.setElement(keys[0], 10), map.eraseElementByKey(keys[1])],
  }),
  Denque: required("denque", {
    create(Denque) {
      const queue = new Denque(numbers(20));
      for (const _ of range(25)) queue.push(queue.shift());
      return queue;
    },
    use: queue => [queue.length, queue.peekFront(), queue.peekAt(-2), queue.toArray()],
    change: queue => [repeat(30, () => queue.unshift(0)), queue.pop(), queue.splice(31, 2)],
  }),
  TinyQueue: imported("tinyqueue", {
    refusedAt: ".compare",
    create: ({ default: TinyQueue }) => new TinyQueue(numbers(50)),
    use: queue => [queue.length, queue.peek()],
    change: queue => [queue.push(30), repeat(10, () => queue.pop())],
  }),
  "heap-js Heap with the package's comparator": twoBuilds("heap-js", {
    refusedAt: ".offer",
    create({ Heap }) {
      const heap = new Heap(Heap.maxComparator);
      heap.init(numbers(50));
      return heap;
    },
    use: heap => [heap.size(), heap.peek(), heap.top(3), heap.contains(7)],
    change: heap => [heap.push(990), heap.remove(7), repeat(5, () => heap.pop())],
  }),
  "mnemonist Heap": imported("mnemonist", {
    create: ({ Heap }) => Heap.from(numbers(50)),
    use: heap => [heap.size, heap.peek(), heap.toArray().slice(0, 5)],
    change: heap => [heap.push(30), repeat(5, () => heap.pop())],
  }),
  "mnemonist CircularBuffer": imported("mnemonist", {
    create({ CircularBuffer }) {
      const buffer = new CircularBuffer(Float64Array, 8);
      for (const n of numbers(11)) buffer.push(n);
      return buffer;
    },
    use: buffer => [buffer.size, buffer.peekFirst(), [...buffer], buffer.toArray() instanceof Float64Array],
    change: buffer => [buffer.push(0.5), buffer.shift()],
  }),
  "mnemonist MultiMap of Sets": imported("mnemonist", {
    create: ({ MultiMap }) => ROADS.reduce((map, [from, to]) => map.set(from, to), new MultiMap(Set)),
    use: map => [map.size, map.dimension, [...map.get("Oslo")], [...map.entries()]],
    // The package compares its container with `Set`.
    change: map => [map.set("Oslo", "Bergen").set("Bodø", "Tromsø").size, map.remove("Bergen", "Stavanger")],
  }),
  "mnemonist BiMap": imported("mnemonist", {
    refusedAt: ".inverse",
    create: ({ BiMap }) => BiMap.from({ NO: "Norway", SE: "Sweden" }),
    use: map => [map.get("NO"), map.inverse.get("Sweden"), map.inverse.inverse === map, [...map.inverse]],
    change: map => [map.inverse.set("Denmark", "DK").size, map.delete("SE")],
  }),
  Yallist: twoBuilds("yallist", {
    create: ({ Yallist }) => new Yallist(numbers(2000)),
    use: list => [list.length, list.get(1500), list.sliceReverse(0, 3).toArray(), list.head.next.prev === list.head],
    change: list => [list.unshiftNode(list.tail), list.removeNode(list.head.next).value, list.push(-1)],
  }),
  "graphology graph": imported("graphology", {
    refusedAt: "",
    create({ default: Graph }) {
      const graph = new Graph({ type: "undirected" });
      for (const [from, to, km] of ROADS) graph.mergeEdgeWithKey(`${from}-${to}`, from, to, { km });
      return graph;
    },
    use: graph => [
      graph.order,
      graph.neighbors("Bergen"),
      graph.getEdgeAttribute("Bergen", "Oslo", "km"),
      graph.degree("Oslo"),
    ],
    change(graph) {
      const dropped: string[] = [];
      graph.on("edgeDropped", ({ key }: Untyped) => dropped.push(key));
      graph.dropNode("Trondheim");
      graph.addEdge("Oslo", "Stavanger");
      return dropped;
    },
  }),
  "graphlib graph": imported("@dagrejs/graphlib", {
    refusedAt: "._defaultNodeLabelFn",
    create: ({ Graph }) => ROADS.reduce((graph, [from, to, km]) => graph.setEdge(from, to, km), new Graph()),
    use: (graph, { alg }) => [
      alg.topsort(graph),
      graph.successors("Oslo"),
      alg.dijkstra(graph, "Oslo", (edge: unknown) => graph.edge(edge)).Bodø,
    ],
    change: graph => graph.removeNode("Trondheim").setEdge("Stavanger", "Bodø", 1400).setNode("Tromsø").edgeCount(),
  }),
  "d3 hierarchy": imported("d3-hierarchy", {
    create: ({ hierarchy }) =>
      hierarchy({ children: [{ children: [{ size: 1 }, { size: 4 }] }, { size: 3 }] }).sum(({ size = 0 }) => size),
    use(root, { hierarchy }) {
      const [first, ...others] = root.leaves();
      return [root instanceof hierarchy, root.value, first.path(others[0]).length, first.ancestors().at(-1) === root];
    },
    change: (root, { treemap }) =>
      treemap()
        .size([80, 40])(root)
        .leaves()
        .map(({ x0, y1 }: Untyped) => [x0, y1]),
  }),
  "lru-cache": imported("lru-cache", {
    refusedAt: "",
    create: ({ LRUCache }) => warm(new LRUCache({ max: 5 })),
    use: useCache,
    change: changeCache,
  }),
  "quick-lru": imported("quick-lru", {
    refusedAt: "",
    create: ({ default: QuickLRU }) => warm(new QuickLRU({ maxSize: 5 })),
    use: useCache,
    change: changeCache,
  }),
  "mnemonist LRUCache": imported("mnemonist", {
    create: ({ LRUCache }) => warm(new LRUCache(5)),
    use: useCache,
    change: changeCache,
  }),
  "bloom-filters BloomFilter": required("bloom-filters", {
    refusedAt: "._rng",
    create: ({ BloomFilter }) => BloomFilter.from(numbers(50).map(String), 0.01),
    use: filter => [range(200).filter(n => filter.has(String(n))), round(filter.rate())],
    change: filter => filter.add("100"),
  }),
  "bloom-filters CountMinSketch": required("bloom-filters", {
    refusedAt: "._rng",
    create: ({ CountMinSketch }) => CountMinSketch.from([..."abracadabra"], 0.05, 0.99),
    use: sketch => [..."abz"].map(letter => sketch.count(letter)),
    change: sketch => sketch.update("z", 3),
  }),
  "mnemonist BloomFilter": imported("mnemonist", {
    create: ({ BloomFilter }) => BloomFilter.from(numbers(50).map(String)),
    use: filter => range(200).filter(n => filter.test(String(n))),
    change: filter => void filter.add("100"),
  }),
  BitSet: imported("bitset", {
    create: ({ default: BitSet }) => new BitSet(numbers(40)),
    use: (bits, { default: BitSet }) => [
      bits.cardinality(),
      bits.msb(),
      bits.and(new BitSet(range(200))).toArray(),
      new BitSet(bits).equals(bits),
    ],
    change: bits => void bits.flip(0, 16).set(2000),
  }),
  TDigest: required("tdigest", {
    refusedAt: ".centroids._root",
    create({ TDigest }) {
      const digest = new TDigest();
      digest.push(numbers(200));
      return digest;
    },
    use: digest => [digest.size(), digest.percentile([0.5, 0.99]).map(round), round(digest.p_rank(300))],
    change: digest => digest.push([5000, 6000, 7000]),
  }),
};

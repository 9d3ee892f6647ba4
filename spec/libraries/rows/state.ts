/** Reactive proxies, which are read as snapshots, and immutable collections. */
import {
  bySerializer,
  load,
  type Row,
  type Rows,
  registered,
  serializer,
  TO_JS,
  TO_JSON,
  type Untyped,
} from "../row.ts";

const cart = () => ({ owner: { name: "Ada" }, items: [{ price: 2 }, { price: 3 }], at: new Date(0) });
const useCart = (cart: Untyped) => [
  Object.keys(cart),
  cart.owner.name,
  cart.items.map((item: Untyped) => item.price),
  cart.at.getTime(),
];
const snapshot = (wrap: (cart: Untyped) => unknown): Row => ({ create: () => wrap(cart()), use: useCart });

const vue = () => load("@vue/reactivity");
const mobx = () => load("mobx");
const valtio = () => load("valtio/vanilla");
const immutable = () => load("immutable");

class Counter {
  count = 2;

  constructor() {
    mobx().makeAutoObservable(this);
  }

  get double(): number {
    return 2 * this.count;
  }
}

export class ExportedCounter {
  count = 2;

  constructor() {
    mobx().makeAutoObservable(this);
  }
}

export const STATE: Rows = {
  "Vue reactive object": snapshot(cart => vue().reactive(cart)),
  "Vue readonly object": snapshot(cart => vue().readonly(cart)),
  "Vue reactive object with a Map and a Set": {
    create: () => vue().reactive({ prices: new Map([["tea", 2]]), tags: new Set(["a"]) }),
    use: ({ prices, tags }) => [prices.get("tea"), tags.has("a")],
  },
  "Vue ref's value": snapshot(cart => vue().ref(cart).value),
  "Vue ref": {
    create: () => vue().ref(cart()),
    refused: bySerializer(
      serializer(
        () => vue().ref().constructor,
        ref => ref.value,
        value => vue().ref(value),
      ),
    ),
    use: ref => useCart(vue().computed(() => ref.value).value),
  },
  "MobX observable object": snapshot(cart => mobx().observable(cart)),
  "MobX toJS() result": snapshot(cart => mobx().toJS(mobx().observable(cart))),
  "MobX observable map": {
    create: () => mobx().observable.map({ tea: 2 }),
    refused: TO_JSON,
    path: ".enhancer_",
    use: entries => new Map(entries).get("tea"),
  },
  "MobX class with a computed value, registered": {
    create: () => new Counter(),
    setup: registered(() => Counter),
    refused: bySerializer(
      serializer(
        () => Counter,
        counter => counter.count,
        count => Object.assign(new Counter(), { count }),
      ),
    ),
    use: counter => [++counter.count, counter.double],
  },
  "MobX class, exported": { create: () => new ExportedCounter(), refusedAt: "", use: counter => counter.count },
  "valtio proxy": snapshot(cart => valtio().proxy(cart)),
  "valtio snapshot": snapshot(cart => valtio().snapshot(valtio().proxy(cart))),
  "immer result": snapshot(cart =>
    load("immer").produce(cart, (draft: Untyped) => void draft.items.push({ price: 4 })),
  ),
  "immer draft": snapshot(cart => {
    const draft = load("immer").createDraft(cart);
    draft.items.push({ price: 4 });
    return draft;
  }),
  "Immutable.js Map without setup": {
    create: () => immutable().fromJS(cart()),
    refused: TO_JS,
    path: "._root",
    use: useCart,
  },
  "Immutable.js List": {
    create: () => immutable().List([1, 2]),
    refused: TO_JS,
    path: "._tail",
    use: Object.values,
  },
  "Immutable.js Stack": {
    load: immutable,
    create: () => immutable().Stack([1, 2]),
    use: stack => [stack.push(0).toJS(), stack.equals(immutable().Stack([1, 2]))],
  },
  "Immutable.js Record": { create: () => immutable().Record(cart())(), refused: TO_JS, use: useCart },
  "Immutable.js Map with a serializer": {
    create: () => immutable().Map({ tea: 2 }),
    setup: serializer(
      () => immutable().Map,
      map => [...map],
      entries => immutable().Map(entries),
    ),
    use: map => [map.set("milk", 1).toJS(), map.hashCode()],
  },
};

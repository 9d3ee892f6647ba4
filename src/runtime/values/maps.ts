/** The methods of Map and WeakMap that Node.js 24 lacks. */
interface AnyMap<K, V> {
  get(key: K): V | undefined;
  has(key: K): boolean;
  set(key: K, value: V): unknown;
}

export function getOrInsert<K, V>(map: AnyMap<K, V>, key: NoInfer<K>, value: NoInfer<V>): V {
  const known = map.get(key);
  if (known !== undefined || map.has(key)) return known as V;
  map.set(key, value);
  return value;
}

export function getOrInsertComputed<K, V>(map: AnyMap<K, V>, key: NoInfer<K>, compute: (key: K) => NoInfer<V>): V {
  const known = map.get(key);
  if (known !== undefined || map.has(key)) return known as V;
  const value = compute(key);
  map.set(key, value);
  return value;
}

import type { ViewFields } from "../codec/classes/serializers.ts";

/** The properties through which both libraries lead from a table to its columns, their chunks, and those below them. */
interface Node {
  readonly children?: readonly Node[] | null;
  readonly data?: readonly (Node | Uint8Array)[];
  readonly dictionary?: Node;
}

/** Lists the typed arrays of each chunk of a table. Columns and rows read through the same chunks. */
export function viewFieldsOf(table: object): ViewFields[] {
  const nodes = new Set<Node>([table]);
  const fields: ViewFields[] = [];
  // Iterating a Set also visits entries added during the loop.
  for (const node of nodes) {
    const { children, data = [], dictionary } = node;
    for (const next of [...(children ?? []), ...data, dictionary])
      if (next && !ArrayBuffer.isView(next)) nodes.add(next);
    // Descriptors, because a getter may decode a whole dictionary.
    const properties = Object.entries(Object.getOwnPropertyDescriptors(node));
    const names = properties.filter(([, { value }]) => ArrayBuffer.isView(value)).map(([name]) => name);
    if (names.length > 0) fields.push([node, names]);
  }
  return fields;
}

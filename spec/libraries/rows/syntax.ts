/** Syntax trees, documents and other results of parsers. */
import { imported, type Rows, required, type Untyped } from "../row.ts";

const SCRIPT = "export const area = (r, unit = 1n) => /^\\d+$/u.test(r) && Math.PI * r ** 2; // of a circle";
const SCHEMA = "enum Role { ADMIN GUEST } type User { name: String! role: Role } type Query { user(id: Int!): User }";
const QUERY = "query Profile { user(id: 1) { name role } }";

const tokenTypes = (tokens: Untyped[]) => tokens.map(({ type }) => type);

export const SYNTAX: Rows = {
  "acorn tree": imported("acorn", {
    create: ({ parse }) => parse(SCRIPT, { ecmaVersion: "latest", sourceType: "module", locations: true }),
    use(program, { Node }) {
      const { params, body } = program.body[0].declaration.declarations[0].init;
      return [
        body instanceof Node,
        body.left.callee.object.value.test("12"),
        typeof params[1].right.value,
        body.loc.start.offset(2),
      ];
    },
  }),
  "acorn tokens": imported("acorn", {
    refusedAt: "[0].type.updateContext",
    create: ({ tokenizer }) => [...tokenizer("let total = price * 2", { ecmaVersion: "latest" })],
    use: (tokens, { tokTypes }) =>
      tokenTypes(tokens).map(type => [type.label, type === tokTypes.name, type === tokTypes.star]),
  }),
  "Babel tree": imported("@babel/parser", {
    refusedAt: "",
    create: ({ parse }) => parse(SCRIPT, { sourceType: "module" }),
    use({ comments, program: { body } }) {
      const { params, loc } = body[0].declaration.declarations[0].init;
      return [params.map(({ type }: Untyped) => type), loc.end, body[0].trailingComments[0] === comments[0]];
    },
  }),
  "GraphQL document": imported("graphql", {
    refusedAt: ".definitions[0].name.loc.source.__kind",
    create: ({ parse }) => parse(QUERY),
    use: (document, { buildSchema, print, validate }) => [
      print(document),
      document.loc.startToken.next.prev === document.loc.startToken,
      validate(buildSchema("type Query { user: Int }"), document).map(String),
    ],
  }),
  "GraphQL schema": imported("graphql", {
    refusedAt: ".__kind",
    create: ({ buildSchema }) => buildSchema(SCHEMA),
    use: (schema, { GraphQLString, graphqlSync, printSchema }) => [
      printSchema(schema),
      schema.getType("String") === GraphQLString,
      graphqlSync({ schema, source: QUERY, rootValue: { user: { name: "Ada", role: "ADMIN" } } }),
    ],
  }),
  "PostCSS root": imported("postcss", {
    refusedAt: ".nodes[0].nodes[0].source.input",
    create: ({ parse }) => parse("a { color: red; top: 0 }\n@media print { b { color: blue } }"),
    use: root => [root.toString(), root.first.first.root() === root, root.nodes[1].first.positionBy({ word: "blue" })],
    change(root) {
      root.walkDecls("color", (declaration: Untyped) => void declaration.cloneAfter({ prop: "fill" }));
      root.first.last.remove();
      root.append("i { left: 1px }");
    },
  }),
  "htmlparser2 document": imported("htmlparser2", {
    create: ({ parseDocument }) => parseDocument('<ul id="list"><li class="a">one<li>two <b>bold</b><!-- c --></ul>'),
    use(document, { DomUtils }) {
      const [first, second] = DomUtils.getElementsByTagName("li", document);
      return [
        DomUtils.getOuterHTML(document),
        first.nextSibling === second,
        first.attributes,
        DomUtils.textContent(second.cloneNode(true)),
      ];
    },
    change(document, { DomUtils }) {
      const list = DomUtils.getElementById("list", document);
      DomUtils.appendChild(list, list.firstChild);
    },
  }),
  "YAML document": imported("yaml", {
    refusedAt: '.schema.knownTags["tag:yaml.org,2002:binary"].identify',
    create: ({ parseDocument }) => parseDocument("# ports\nbase: &base { port: 80 }\nsites: [*base, other] # two\n"),
    use: (document, { isMap }) => [String(document), document.toJS(), isMap(document.get("base"))],
    change(document) {
      document.setIn(["base", "port"], 8080);
      document.addIn(["sites"], document.createNode({ port: 443 }));
    },
  }),
  "markdown-it tokens": imported("markdown-it", {
    refusedAt: "[0]",
    create: ({ default: MarkdownIt }) => new MarkdownIt().parse("# Title\n\nA [link](/a) and *stress*.\n\n- item", {}),
    use(tokens, { default: MarkdownIt }) {
      const { renderer, options } = new MarkdownIt();
      return [renderer.render(tokens, options, {}), tokens[4].children[1].attrGet("href")];
    },
    change: tokens => tokens[0].attrJoin("class", "title"),
  }),
  "semver version and range": required("semver", {
    create: ({ Range, SemVer }) => [new SemVer("1.4.0-beta.2"), new Range("^1.2.0 || >=3 <4")],
    use: ([version, range], { parse, subset }) => [
      parse(version) === version,
      version.compare("1.4.0"),
      range.test(version),
      subset("1.5.x", range),
    ],
    change: ([version]) => version.inc("minor").version,
  }),
  "semver range of any version": required("semver", {
    refusedAt: ".set[0][0].semver",
    // Its comparator holds a symbol that the package compares with.
    create: ({ Range }) => new Range("*"),
    use: range => [range.test("1.0.0"), range.test("1.0.0-beta")],
  }),
  MagicString: imported("magic-string", {
    refusedAt: ".firstChunk",
    create: ({ default: MagicString }) =>
      new MagicString("const answer = 41;").overwrite(15, 17, "42").prepend("// edited\n"),
    use: text => [text.toString(), text.slice(6, 17), text.generateMap({ hires: true }).mappings],
    change: text => void text.update(6, 12, "result").appendLeft(17, " + 1").move(0, 6, 18),
  }),
  "source map consumer": required("source-map-js", {
    writesWhenUsed: true,
    create: ({ SourceMapConsumer }) =>
      new SourceMapConsumer({ version: 3, sources: ["a.ts"], names: ["x"], mappings: "AAAA,IAAIA;AACJ,EAAE" }),
    use: map => [
      map.sources,
      map.originalPositionFor({ line: 1, column: 5 }),
      map.generatedPositionFor({ source: "a.ts", line: 2, column: 2 }),
    ],
  }),
  "Minimatch pattern": imported("minimatch", {
    refusedAt: "",
    // `**` is parsed to an exported symbol.
    create: ({ Minimatch }) => new Minimatch("src/**/*.{ts,js}"),
    use: pattern => ["src/a.ts", "src/a/b/c.js", "src/a.md", "lib/a.ts"].map(path => pattern.match(path)),
  }),
  "ipaddr.js addresses": required("ipaddr.js", {
    create: ipaddr => [ipaddr.parse("192.168.1.7"), ipaddr.parseCIDR("2001:db8::/32")],
    use: ([address, subnet], ipaddr) => [
      address.range(),
      String(address.toIPv4MappedAddress()),
      ipaddr.parse("2001:db8::1").match(subnet),
      subnet[0].kind(),
    ],
  }),
  "CodeMirror text": imported("@codemirror/state", {
    refusedAt: "",
    create: ({ Text }) => Text.of(Array.from({ length: 200 }, (_, i) => `line ${i}`)),
    use: (text, { ChangeSet, Text }) => [
      text instanceof Text,
      text.lineAt(900).text,
      ChangeSet.of({ from: 3, to: 800, insert: "\n" }, text.length).apply(text).sliceString(0, 30),
    ],
  }),
  "ProseMirror document": imported("prosemirror-model", {
    refusedAt: ".type.schema.nodeFromJSON",
    create({ Schema }) {
      const nodes = { doc: { content: "paragraph+" }, paragraph: { content: "text*" }, text: {} };
      const schema = new Schema({ nodes, marks: { strong: {} } });
      const texts = [schema.text("plain "), schema.text("bold", [schema.mark("strong")])];
      return schema.node("doc", null, [schema.node("paragraph", null, texts), schema.node("paragraph")]);
    },
    use: (document, { Fragment, Mark }) => [
      document.check(),
      document.cut(3, 9).toJSON(),
      document.resolve(8).marks().length,
      document.marks === Mark.none,
      document.lastChild.content === Fragment.empty,
    ],
  }),
  "Yjs document": imported("yjs", {
    refusedAt: '._observers.get("load").values()[0]',
    create({ Doc }) {
      const document = new Doc();
      document.getText("title").insert(0, "Hello world");
      document.getMap("settings").set("theme", "dark");
      return document;
    },
    use(document, { applyUpdate, Doc, encodeStateAsUpdate }) {
      const replica = new Doc();
      applyUpdate(replica, encodeStateAsUpdate(document));
      return [
        document.getText("title").toString(),
        replica.getText("title").toString(),
        replica.getMap("settings").toJSON(),
      ];
    },
    change(document) {
      document.getText("title").delete(0, 5);
      document.getMap("settings").set("theme", "light");
    },
  }),
};

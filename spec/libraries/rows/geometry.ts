/** Shapes, meshes and triangulations. */
import { fileURLToPath } from "node:url";
import { imported, load, type Rows, registered, type Untyped } from "../row.ts";
import { points, round } from "./samples.ts";

const rounded = (vector: Untyped) => vector.toArray().map(round);

const DISPOSABLE = ["SphereGeometry", "Uint16BufferAttribute", "Float32BufferAttribute"];

export const GEOMETRY: Rows = {
  "three Matrix4, Vector3 and Box3": imported("three", {
    create: ({ Box3, Matrix4, Vector3 }) => ({
      matrix: new Matrix4().makeRotationY(1).setPosition(1, 2, 3),
      point: new Vector3(4, 5, 6),
      box: new Box3().setFromArray([0, 0, 0, 5, 6, 7]),
    }),
    use: ({ matrix, point, box }) => [
      point.isVector3,
      rounded(point.clone().applyMatrix4(matrix)),
      box.containsPoint(point),
    ],
    change: ({ matrix, point, box }) => rounded(box.expandByPoint(point.applyMatrix4(matrix.invert())).min),
  }),
  "three Quaternion": imported("three", {
    create: ({ Euler, Quaternion }) => new Quaternion().setFromEuler(new Euler(0.1, 0.2, 0.3)),
    use: (rotation, { Vector3 }) => rounded(new Vector3(1, 0, 0).applyQuaternion(rotation)),
    change: rotation => rounded(rotation.invert()),
  }),
  "three BufferGeometry": imported("three", {
    refused: {
      advice: ["toJSON"],
      setup: registered(...DISPOSABLE.map(name => () => load(fileURLToPath(import.meta.resolve("three")))[name])),
    },
    create: ({ SphereGeometry }) => new SphereGeometry(2, 64, 32),
    use(geometry, { Box3, BufferGeometry, Vector3 }) {
      const position = geometry.getAttribute("position");
      return [
        geometry instanceof BufferGeometry,
        geometry.toNonIndexed().getAttribute("uv").count,
        rounded(new Box3().setFromBufferAttribute(position).max),
        rounded(new Vector3().fromBufferAttribute(position, geometry.index.getX(5000))),
      ];
    },
    change(geometry) {
      geometry.computeBoundingSphere();
      return round(geometry.boundingSphere.radius);
    },
  }),
  "three scene": imported("three", {
    refusedAt: "",
    create({ BoxGeometry, Group, Mesh, MeshBasicMaterial, Scene }) {
      const mesh = Object.assign(new Mesh(new BoxGeometry(), new MeshBasicMaterial({ color: "red" })), { name: "box" });
      mesh.position.x = 3;
      return new Scene().add(new Group().add(mesh));
    },
    use(scene, { Vector3 }) {
      const mesh = scene.getObjectByName("box");
      return [
        mesh.parent.parent === scene,
        mesh.material.color.getHex(),
        rounded(mesh.getWorldPosition(new Vector3())),
      ];
    },
    change(scene) {
      // A callback keeps the quaternion equal to the rotation.
      scene.children[0].rotation.y = 1;
      return rounded(scene.children[0].quaternion);
    },
  }),
  "three CatmullRomCurve3": imported("three", {
    create: ({ CatmullRomCurve3, Vector3 }) => new CatmullRomCurve3(points(6).map(([x, y]) => new Vector3(x, y, 1))),
    use: curve => [rounded(curve.getPoint(0.3)), rounded(curve.getTangent(0.8))],
    change(curve, { Vector3 }) {
      curve.points.push(new Vector3());
      return round(curve.getLength());
    },
  }),
  "flatten-js polygon": imported("@flatten-js/core", {
    refusedAt: ".faces.index",
    create: ({ Polygon }) =>
      new Polygon([
        [0, 0],
        [10, 0],
        [10, 10],
        [5, 4],
        [0, 10],
      ]),
    use: (polygon, { point, segment }) => [
      polygon.area(),
      [point(5, 2), point(5, 8)].map(each => polygon.contains(each)),
      polygon
        .intersect(segment(-1, 7, 11, 7))
        .map(({ x }: Untyped) => round(x))
        .sort(),
    ],
    change: (polygon, { point }) => void polygon.addFace([point(4, 7), point(6, 7), point(5, 9)]),
  }),
  "flatten-js circle and segment": imported("@flatten-js/core", {
    create: ({ circle, point, segment }) => [circle(point(0, 0), 5), segment(-9, 3, 9, 3)],
    // The package dispatches with `instanceof`.
    use: ([circle, segment]) => [
      circle.intersect(segment).map(({ x }: Untyped) => round(x)),
      segment.translate(0, 9).distanceTo(circle)[0],
    ],
  }),
  "Delaunator triangulation": imported("delaunator", {
    create: ({ default: Delaunator }) => Delaunator.from(points(12)),
    use: ({ triangles, halfedges, hull }) => [[...triangles], [...halfedges], [...hull]],
    change(mesh) {
      mesh.coords[0] = 2000;
      mesh.update();
    },
  }),
  "d3 Voronoi diagram": imported("d3-delaunay", {
    refusedAt: ".delaunay._delaunator",
    create: ({ Delaunay }) => Delaunay.from(points(1000)).voronoi([0, 0, 1013, 1013]),
    use(voronoi) {
      const cell = voronoi.delaunay.find(500, 500);
      return [
        cell,
        [...voronoi.neighbors(cell)],
        voronoi.contains(cell, 500, 500),
        voronoi.cellPolygon(cell).flat().map(round),
      ];
    },
  }),
  "Bezier curve": imported("bezier-js", {
    writesWhenUsed: true,
    create: ({ Bezier }) => new Bezier(100, 25, 10, 90, 110, 100, 150, 195),
    use: curve => [round(curve.length()), curve.get(0.25), round(curve.bbox().x.min), curve.split(0.5).left.points],
    change(curve) {
      curve.points[1].x = 300;
      curve.update();
    },
  }),
  TinyColor: imported("tinycolor2", {
    create: ({ default: tinycolor }) => tinycolor("rgba(200, 40, 90, 0.5)"),
    use: (color, { default: tinycolor }) => [
      color.toString(),
      color.isDark(),
      tinycolor(color) === color,
      color.complement().toHex(),
    ],
    change: color => void color.lighten(30),
  }),
};

/** Matrices, tensors and kinds of number. */
import { imported, type Rows, required, twoBuilds } from "../row.ts";
import { range, round } from "./samples.ts";

const square = () => [
  [4, 1, 2],
  [1, 5, 0],
  [2, 0, 6],
];

export const NUMBERS: Rows = {
  "ml-matrix Matrix": imported("ml-matrix", {
    refusedAt: "",
    create: ({ Matrix }) => new Matrix(square()),
    use: (matrix, { determinant, Matrix }) => [
      Matrix.isMatrix(matrix),
      matrix.mmul(matrix.transpose()).to2DArray(),
      determinant(matrix),
    ],
    change: matrix => void matrix.set(0, 1, 9).mul(2).addRow([1, 1, 1]).removeRow(1),
  }),
  "ml-matrix LU decomposition": imported("ml-matrix", {
    refusedAt: ".LU",
    create: ({ LuDecomposition }) => new LuDecomposition(square()),
    use: (lu, { Matrix }) => [
      lu.isSingular(),
      lu
        .solve(Matrix.columnVector([1, 2, 3]))
        .to1DArray()
        .map(round),
    ],
  }),
  ndarray: required("ndarray", {
    refusedAt: "",
    create: ndarray => ndarray(new Float32Array(range(24)), [2, 3, 4]).transpose(2, 0, 1),
    use: array => [array.shape, array.get(3, 1, 2), array.pick(1, null, null).get(1, 1), array.size],
    change: array => array.lo(3, 1, 2).set(0, 0, 0, -1),
  }),
  "mathjs dense matrix": imported("mathjs", {
    create: math => math.matrix(square()),
    use: (matrix, math) => [math.isMatrix(matrix), math.multiply(matrix, matrix).toArray(), round(math.det(matrix))],
    change: matrix => void matrix.resize([4, 4], 1).set([0, 0], 7),
  }),
  "mathjs sparse matrix": imported("mathjs", {
    create: math => math.sparse(square()),
    use: (matrix, math) => [matrix.density(), math.add(matrix, math.transpose(matrix)).toArray()],
    change: matrix => void matrix.set([1, 2], 7),
  }),
  "mathjs unit": imported("mathjs", {
    create: math => math.unit("90 km/h"),
    use: (speed, math) => [
      round(speed.toNumber("m/s")),
      speed.equalBase(math.unit("1 mi/h")),
      math.multiply(speed, math.unit("2 h")).format(6),
    ],
  }),
  "mathjs expression": imported("mathjs", {
    create: math => math.parse("2 x ^ 2 + sqrt(y)"),
    use: (node, math) => [node.evaluate({ x: 3, y: 16 }), math.derivative(node, "x").toString(), node.toTex()],
  }),
  Fraction: twoBuilds("fraction.js", {
    create: ({ Fraction }) => new Fraction(-22, 7),
    use: (fraction, { Fraction }) => [
      fraction instanceof Fraction,
      fraction.add(1, 3).toFraction(true),
      new Fraction(2).mul(fraction).toString(),
    ],
  }),
  Complex: imported("complex.js", {
    create: ({ Complex }) => [new Complex(3, -4), Complex.INFINITY],
    use: ([z, infinity], { Complex }) => [
      z.abs(),
      z.mul(z.conjugate()).toString(),
      Complex.I.mul(z).toVector(),
      infinity.isInfinite(),
      z.div(infinity).isZero(),
    ],
  }),
  Long: twoBuilds("long", {
    create: exports => (exports.default ?? exports).fromString("9007199254740993", true),
    use: (long, exports) => [
      (exports.default ?? exports).isLong(long),
      long.add(2).toString(),
      long.shiftRight(8).toBytes(),
    ],
  }),
  BN: required("bn.js", {
    create: BN => new BN("123456789012345678901234567890"),
    use: (n, BN) => [BN.isBN(n), n.sqr().toString(16), new BN(97).add(n).modn(1009)],
    change: n => void n.iaddn(5).ishln(70),
  }),
  "BN in a reduction context": required("bn.js", {
    refusedAt: "[0].red",
    create(BN) {
      const field = BN.red("k256");
      return [new BN(12345).toRed(field), new BN(678).toRed(field)];
    },
    // The package asserts that both operands have the same context.
    use: ([a, b]) => a.redMul(b).redInvm().fromRed().toString(16),
  }),
  "currency.js amount": imported("currency.js", {
    refusedAt: ".s.format",
    create: ({ default: currency }) => currency(1234.56, { symbol: "€" }),
    use: (amount, { default: currency }) => [
      amount.add(0.1).format(),
      amount.distribute(5).map(String),
      currency(1).add(amount).value,
    ],
  }),
  "TensorFlow.js tensor": imported(["@tensorflow/tfjs-core", "@tensorflow/tfjs-backend-cpu"], {
    refusedAt: "",
    create: tf => tf.tensor2d(square()),
    use: (tensor, tf) => [tensor.shape, [...tensor.dataSync()], tf.tidy(() => tf.matMul(tensor, tensor).arraySync())],
  }),
  "TensorFlow.js buffer": imported(["@tensorflow/tfjs-core", "@tensorflow/tfjs-backend-cpu"], {
    create: tf => tf.buffer([2, 3], "int32", new Int32Array(range(6))),
    use: (buffer, tf) => [buffer.get(1, 2), tf.tidy(() => tf.sum(buffer.toTensor(), 0).arraySync())],
    change: buffer => buffer.set(9, 1, 2),
  }),
};

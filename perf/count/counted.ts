/**
 * The probes whose instructions can be counted, with their repetition counts. Each count is large enough to amortize a
 * garbage collection, but no larger, since Callgrind runs 50 times slower. `get-refs` is excluded because a background
 * thread releases its refs at random moments, which made the C core's count vary by 4% for identical code.
 */
export const COUNTED: Readonly<Record<string, number>> = {
  peek: 100_000,
  "peek-name": 100_000,
  "peek-held": 100_000,
  get: 50_000,
  put: 200_000,
  "put-name": 50_000,
  seal: 300,
  wait: 200,
  "encode:a": 20_000,
  "decode:a": 20_000,
  "encode:b": 8,
  "decode:b": 8,
  "encode:c": 8,
  "decode:c": 8,
  "encode:h": 150,
  "decode:h": 150,
  "encode:tree": 30,
  "decode:tree": 30,
};

import { keepVectors } from "../../spec/codec/vectors.ts";

// `bun scripts/test/vectors.ts` records the codec's current output as test vectors, which later versions must still
// decode. Existing vectors are never changed.
console.log(`${keepVectors(1) + keepVectors(2)} vectors added`);

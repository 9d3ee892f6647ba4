import { keepVectors } from "../../spec/codec/vectors.ts";

// `bun scripts/test/vectors.ts` saves what the codec writes today, because later versions must decode it. Saved vectors never change.
console.log(`${keepVectors()} vectors added`);

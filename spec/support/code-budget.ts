import { generated } from "../../src/codec/jit/code.ts";

// For specs that test generated code with thousands of shapes, which would otherwise stop getting any.
generated.characters = Number.NEGATIVE_INFINITY;
generated.requiredUses = 0;

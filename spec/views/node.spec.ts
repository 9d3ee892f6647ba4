import { FIRST_NODE, installNode } from "../../scripts/node/install.ts";
import { linkForNode } from "../support/package.ts";
import { testViews } from "./matrix.ts";

// The release tier repeats this with the newest version.
testViews(await installNode(process.env.PLASMID_TEST_NODE ?? FIRST_NODE), linkForNode);

import { FIRST_NODE, installNode } from "../../scripts/node/install.ts";
import { linkForNode } from "../support/package.ts";
import { testViews } from "./matrix.ts";

testViews(await installNode(FIRST_NODE), linkForNode);

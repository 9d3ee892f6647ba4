import { installNode, NEWEST_NODE } from "../../scripts/node/install.ts";
import { linkForNode } from "../support/package.ts";
import { testViews } from "./matrix.ts";

testViews(await installNode(NEWEST_NODE), linkForNode);

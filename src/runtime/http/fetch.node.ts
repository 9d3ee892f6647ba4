export { httpRequest as fetchFromSocket } from "./http-request.ts";

import { MESSAGE_STATES } from "../../channel/peek.ts";
import { channelReport, convertMessages, openExistingChannel } from "../../channel/tools.ts";
import type { ServerCall, ServerRoute } from "../context.ts";
import { badRequest } from "../http/http-error.ts";
import { flag, wholeNumber } from "../http/query.ts";
import { sendJson } from "../http/send.ts";
import { withCommand } from "../preview/command.ts";
import { limitDiskReads, previewIn } from "../preview/preview.ts";
import { openOwn, sendListing, sendReport, storeOf } from "./call.ts";

const PATH = "/v1/stores/{store}/channels";
const DEFAULT_LIMIT = 20;
const MAX_LIMIT = 100;
const MAX_NODES_PER_MESSAGE = 200;
const MISSING = "the store or channel does not exist";

export const CHANNEL_ROUTES: readonly ServerRoute[] = [
  {
    method: "GET",
    path: PATH,
    about: "Lists the store's channels, with their message counts, receivers, and the age of the oldest message.",
    access: "read",
    answers: { 200: "the channels, by name" },
    handle: call => sendListing(call, { store: storeOf(call).name, list: "", of: "channels" }),
  },
  {
    method: "GET",
    path: `${PATH}/{name}`,
    about: "Describes a channel and previews its messages, without consuming them. No stored code is run.",
    access: "read",
    query: [
      { name: "state", about: `only messages in this state: ${MESSAGE_STATES.join(", ")}` },
      { name: "limit", about: `number of messages, at most ${MAX_LIMIT} (default ${DEFAULT_LIMIT})`, type: "integer" },
      { name: "offset", about: "number of messages to skip", type: "integer" },
      {
        name: "restore",
        about: "load spilled messages into the store; otherwise those of over 256 KiB have no preview",
        type: "boolean",
      },
    ],
    answers: { 200: "the channel, and its messages; a dead letter has a `failure`", 404: MISSING },
    handle: call => sendReport(call, () => describe(call)),
  },
  {
    method: "POST",
    path: `${PATH}/{name}/requeue`,
    about: "Moves the channel's dead letters back to the channels that they came from.",
    access: "write",
    query: [
      { name: "to", about: "move them to this channel instead" },
      { name: "limit", about: "move at most this many", type: "integer" },
    ],
    answers: { 200: "the numbers `requeued` and `left`", 404: MISSING },
    handle: requeue,
  },
  {
    method: "POST",
    path: `${PATH}/{name}/purge`,
    about: "Deletes the channel's ready and delayed messages.",
    access: "write",
    answers: { 200: "the number `purged`", 404: MISSING },
    handle: purge,
  },
];

async function describe(call: ServerCall): Promise<object> {
  const { path, query } = call;
  const state = MESSAGE_STATES.find(state => state === query.get("state"));
  if (state === undefined && query.has("state"))
    throw badRequest(`state is ${query.get("state")}: expected one of ${MESSAGE_STATES.join(", ")}`);
  const limit = wholeNumber(query, "limit", DEFAULT_LIMIT, MAX_LIMIT);
  const offset = wholeNumber(query, "offset", 0, Number.MAX_SAFE_INTEGER, 0);
  using store = openOwn(call);
  const channel = channelReport(store, path.name!);
  const staysOnDisk = limitDiskReads(store, flag(query, "restore"));
  const messages = await convertMessages(store, channel.name, { state, limit, offset, staysOnDisk }, message =>
    previewIn(store, message, staysOnDisk, { maxNodes: MAX_NODES_PER_MESSAGE }),
  );
  const words = [
    "channels",
    store.name,
    channel.name,
    ...(state ? ["--state", state] : []),
    "--limit",
    "1",
    "--offset",
  ];
  const shown = messages.map(({ value = { kind: "on-disk" }, ...message }, i) => ({
    ...message,
    value: withCommand(value, [...words, String(offset + i)], call.context.settings.directory),
  }));
  return { channel, messages: shown };
}

async function requeue(call: ServerCall): Promise<void> {
  const { path, query, response } = call;
  const to = query.get("to") ?? undefined;
  const limit = query.has("limit") ? wholeNumber(query, "limit", 0, Number.MAX_SAFE_INTEGER) : undefined;
  using store = openOwn(call);
  using channel = openExistingChannel(store, path.name!);
  if (to !== undefined) openExistingChannel(store, to).close();
  sendJson(response, 200, await channel.requeue({ to, limit }));
}

function purge(call: ServerCall): void {
  // Ignoring a parameter such as `state` would delete more than the client meant.
  if (call.query.size > 0) throw badRequest("a purge has no parameters: it deletes all ready and delayed messages");
  using store = openOwn(call);
  using channel = openExistingChannel(store, call.path.name!);
  sendJson(call.response, 200, { purged: channel.purge() });
}

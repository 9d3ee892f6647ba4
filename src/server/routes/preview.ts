import { runStepsAsync } from "../../base/async/steps.ts";
import { processId } from "../../base/system/process-id.ts";
import { cacheNameOf } from "../../cache/entries.ts";
import { parseEntryName } from "../../cache/names.ts";
import { channelReport } from "../../channel/tools.ts";
import { partRefsOf } from "../../copy/stored-parts.ts";
import type { EncodedValue } from "../../object/item.ts";
import { isRefText, ObjectRef } from "../../object/ref.ts";
import { inspectorOf, refsOf, structuresOf } from "../../store/access.ts";
import { siteSteps } from "../../store/admin/site-file.ts";
import type { Store } from "../../store/store.ts";
import { StructureKind, type StructureName } from "../../store/structure-name.ts";
import { counterValueOf } from "../../sync/counter.ts";
import type { ServerCall, ServerRoute } from "../context.ts";
import { badRequest, notFound } from "../http/http-error.ts";
import { evaluatePreconditions } from "../http/preconditions.ts";
import { flag } from "../http/query.ts";
import { withCommand } from "../preview/command.ts";
import { limitDiskReads, previewIn } from "../preview/preview.ts";
import type { Preview } from "../preview/types.ts";
import { openOwn, sendReport, storeOf } from "./call.ts";
import { objectValidators } from "./object-tags.ts";

const MAX_RELATED = 1000;

/** Describes objects that contain, or are contained in, the previewed one. */
function relatedOf(store: Store, refs: readonly ObjectRef[]): object[] {
  return refs.slice(0, MAX_RELATED).map(ref => {
    const info = inspectorOf(store).objectInfo(ref);
    return { ref: ref.toString(), name: info?.name, structure: info?.structure };
  });
}

export const PREVIEW_ROUTE: ServerRoute = {
  method: "GET",
  path: "/v1/stores/{store}/preview",
  about:
    "Describes an object: its metadata, holders, contained and containing objects, and a preview of its value. No stored code is run.",
  access: "read",
  query: [
    { name: "name", about: "the name of the object, or its ref" },
    { name: "entry", about: "preview only this entry, as in a GET of the object; repeat it for nested entries" },
    {
      name: "restore",
      about: "load a spilled value into the store; otherwise one of over 256 KiB has no preview",
      type: "boolean",
    },
  ],
  answers: {
    200: "JSON. `object.site` is the source line that created the object. It is present while the creating process has the store open with `callSites`.",
    404: "the object does not exist, or it has no such `entry` (ERR_PLASMID_NO_KEY)",
    412: "If-Match is not met",
  },
  handle: call => sendReport(call, () => describe(call)),
};

async function describe(call: ServerCall): Promise<object> {
  const { request, query } = call;
  const store = storeOf(call);
  const name = query.get("name");
  if (name === null || name === "") throw badRequest("name the object: ?name=NAME");
  const ref = isRefText(name) ? ObjectRef.parse(name) : find(call, name);
  const holders = store.holders(ref);
  const object = inspectorOf(store).objectInfo(ref);
  if (object === undefined) throw notFound("the object is gone");
  // The description can change even though the object cannot, so never respond with 304.
  evaluatePreconditions(request, objectValidators(ref));
  if (refsOf(store).originOf(ref)?.isHere === false) Object.assign(object, { isCopy: true });
  const creator = processId(object.creator, object.creatorNamespace);
  if (creator.pid !== 0) object.site = await runStepsAsync(siteSteps(creator, store.name, object.ref));
  const containers = object.contained === 0 ? [] : await runStepsAsync(inspectorOf(store).containerSteps(ref));
  const containedIn = relatedOf(store, containers);
  if (object.structure !== undefined) {
    using own = openOwn(call);
    return { object, holders, contains: [], containedIn, value: previewStructure(own, object.structure) };
  }
  using messages = openOwn(call);
  const staysOnDisk = limitDiskReads(messages, flag(query, "restore"));
  if (staysOnDisk(ref)) return { object, holders, contains: [], containedIn, value: { kind: "on-disk" } };
  const lease = messages.lease(ref);
  try {
    const message = lease.value as EncodedValue;
    const contains = relatedOf(store, message.references);
    const infos = Array.from(partRefsOf(message).values(), part => inspectorOf(store).objectInfo(part));
    const partBytes = infos.reduce((sum, info) => sum + (info?.bytes ?? 0), 0);
    const isInCache = cacheNameOf(store.name) !== undefined;
    const keys = query.getAll("entry");
    const preview = await previewIn(messages, message, staysOnDisk, { keys, isInCache });
    const target = object.name === undefined || object.name.startsWith("-") ? object.ref : object.name;
    const words = ["get", target, ...keys.map(key => `--key=${key}`), "--store", store.name];
    const value = withCommand(preview, words, call.context.settings.directory);
    const entry = isInCache ? parseEntryName(object.name ?? "") : undefined;
    // Reading may have restored the object.
    const { state, extent } = inspectorOf(store).objectInfo(ref) ?? object;
    const hasPartsInMemory = infos.some(info => info?.state === "sealed") || undefined;
    const current = { ...object, state, extent, partBytes: partBytes || undefined, hasPartsInMemory, entry };
    return { object: current, holders, contains, containedIn, value };
  } finally {
    lease.finish();
  }
}

function previewStructure(store: Store, { kind, name }: StructureName): Preview {
  // Preview a failure table as the channel of the same name, unless the table has outlived that channel.
  if ((kind === "channel" || kind === "failures") && structuresOf(store).has(StructureKind.channel, name))
    return { kind: "channel", ...channelReport(store, name) };
  const value = kind === "counter" ? counterValueOf(store, name) : undefined;
  return value === undefined ? { kind: "structure" } : { kind: "counter", value: String(value) };
}

function find(call: ServerCall, name: string): ObjectRef {
  using store = openOwn(call);
  const ref = store.find(name);
  if (ref === undefined) throw notFound(`nothing has the name ${JSON.stringify(name)}`);
  return ObjectRef.parse(ref.toString());
}

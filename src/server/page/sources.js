/** The page's source files, imported as text so that the compiled executable embeds them. */

import uplot from "uplot/dist/uPlot.iife.min.js" with { type: "text" };
import uplotStyle from "uplot/dist/uPlot.min.css" with { type: "text" };
import * as sizes from "../../base/units/size-text.ts";
import api from "./client/api.ts" with { type: "text" };
import caches from "./client/caches.ts" with { type: "text" };
import channels from "./client/channels.ts" with { type: "text" };
import chart from "./client/chart.ts" with { type: "text" };
import cluster from "./client/cluster.ts" with { type: "text" };
import connection from "./client/connection.ts" with { type: "text" };
import counters from "./client/counters.ts" with { type: "text" };
import elements from "./client/elements.ts" with { type: "text" };
import events from "./client/events.ts" with { type: "text" };
import heap from "./client/heap.ts" with { type: "text" };
import history from "./client/history.ts" with { type: "text" };
import main from "./client/main.ts" with { type: "text" };
import memory from "./client/memory.ts" with { type: "text" };
import object from "./client/object.ts" with { type: "text" };
import objects from "./client/objects.ts" with { type: "text" };
import overview from "./client/overview.ts" with { type: "text" };
import processes from "./client/processes.ts" with { type: "text" };
import recentTasks from "./client/recent-tasks.ts" with { type: "text" };
import tasks from "./client/tasks.ts" with { type: "text" };
import timeline from "./client/timeline.ts" with { type: "text" };
import units from "./client/units.ts" with { type: "text" };
import value from "./client/value.ts" with { type: "text" };
import view from "./client/view.ts" with { type: "text" };
import windowTable from "./client/window-table.ts" with { type: "text" };
import page from "./page.html" with { type: "text" };
import style from "./style.css" with { type: "text" };

export default {
  "page.html": page,
  "style.css": style,
  "uplot.css": uplotStyle,
  // This build of uPlot is a plain script that declares a variable, so add an export.
  "uplot.js": `${uplot}\nexport default uPlot;\n`,
  // Rebuild size-text.ts from its functions. The server imports it as a module, so it can't also be imported as text.
  "size-text.ts": Object.entries(sizes)
    .map(([name, fn]) => `export const ${name} = ${fn};\n`)
    .join(""),
  "api.ts": api,
  "caches.ts": caches,
  "channels.ts": channels,
  "chart.ts": chart,
  "cluster.ts": cluster,
  "connection.ts": connection,
  "counters.ts": counters,
  "elements.ts": elements,
  "events.ts": events,
  "heap.ts": heap,
  "history.ts": history,
  "main.ts": main,
  "memory.ts": memory,
  "object.ts": object,
  "objects.ts": objects,
  "overview.ts": overview,
  "processes.ts": processes,
  "recent-tasks.ts": recentTasks,
  "tasks.ts": tasks,
  "timeline.ts": timeline,
  "units.ts": units,
  "value.ts": value,
  "view.ts": view,
  "window-table.ts": windowTable,
};

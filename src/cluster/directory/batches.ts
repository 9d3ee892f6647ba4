import { Script } from "./connection.ts";
import { KEYS } from "./keys.ts";

// Scripts that work through the fields of a node, one batch per call.

/** Argument: a cursor, "0" at first. Returns the next cursor, "0" at the end, and some of the node's fields. */
export const LIST = new Script(`${KEYS}
if not is_intact() then return 'STALE' end
return { scan(id, ARGV[5]) }
`);

/** The arguments are fields. Returns field, version and ref of those that are names of this node. */
export const READ = new Script(`${KEYS}
if not is_intact() then return 'STALE' end
local names = {}
for i = 5, #ARGV do
  local holder, version, ref = holder_of(ARGV[i])
  if holder == id then names[#names + 1] = { ARGV[i], version, ref } end
end
return names
`);

/** Deletes fields of former members. Returns MORE if some are left. */
export const PURGE = new Script(`${KEYS}
if not is_current() then return 'STALE' end
ignore_maxmemory()
purge()
save()
return head.garbage and 'MORE' or 'OK'
`);

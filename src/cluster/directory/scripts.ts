import { DIRECTORY_SETTLE_MS, KEY_SPARE_MS } from "../timeouts.ts";
import { Script } from "./connection.ts";
import { KEYS } from "./keys.ts";
import { SWEEP } from "./sweep.ts";

// The arguments listed for each script follow the four that KEYS reads. Scripts take and return names as hash fields,
// so they handle object and actor names alike.

const MEMBERSHIP = `
local function grant_lease(entry)
  redis.call('SET', key('lease', entry.id), '1', 'PX', entry.life + ${KEY_SPARE_MS})
  entry.deadline = nil
end

local function set_record(entry, record)
  entry.record = record
  if redis.call('EXISTS', own) == 1 then redis.call('HSET', own, 'record', record) end
end

local function extend_own_keys()
  redis.call('PEXPIRE', own, head.ttl)
  redis.call('PEXPIRE', own_entries, head.ttl)
end

local function is_actor(field) return string.sub(field, 1, 6) == 'actor:' end

-- Saves, and returns a \`Report\`.
local function report(changes, with_members, sweep_in)
  save()
  local all = {}
  for _, node in ipairs(with_members and member_ids() or {}) do
    all[#all + 1] = redis.call('HGET', cluster, 'member:' .. node)
  end
  return { cjson.encode(head), changes or {}, all, redis.call('LRANGE', lost, 0, -1), sweep_in or -1 }
end
`;

const NAMES = `
local function is_settling()
  if is_new() or head.awaited > 0 then return true end
  return #legacy_ids() > 0 and redis.call('EXISTS', settling) == 1 or is_legacy_missing
end

-- Legacy nodes count changes in a key of their own.
local function set_version(least, step)
  head.version = math.max(head.version, tonumber(redis.call('GET', versions) or 0), least) + step
  redis.call('SET', versions, head.version, 'PX', head.ttl)
  return head.version
end

local function take_from(node, name, version)
  redis.call('HDEL', key('node', node), name)
  redis.call('SREM', key('entries', node), name)
  redis.call('RPUSH', key('lost', node), version .. ' ' .. name)
  redis.call('PEXPIRE', key('lost', node), head.ttl)
  head.notices = head.notices + 1
  -- Redis may evict the list before the node reads it. The count reveals that.
  local entry = member(node)
  if entry and not entry.legacy then
    entry.taken = (entry.taken or 0) + 1
    set_member(node, entry)
  end
end

local function bind(name, version, ref)
  redis.call('HSET', cluster, name, owner_of(member(id)) .. ' ' .. version .. ' ' .. ref)
  redis.call('HSET', own, name, version .. ' ' .. ref)
  redis.call('SADD', own_entries, name)
  redis.call('PUBLISH', prefix .. 'published', name)
end
`;

const membershipScript = (text: string) => new Script(KEYS + SWEEP + MEMBERSHIP + text);
const entryScript = (text: string) => new Script(KEYS + NAMES + text);

/**
 * Arguments: record, node timeout, 1 on first registration, and the last generation, version and change number that the
 * node has seen. Returns REPLACED if the node's server was restarted elsewhere. Otherwise returns an outcome (ADOPTED,
 * EXPELLED or OK), the fields and values adopted from the node's previous server, and a report with all members.
 *
 * Redis may restart from older data, such as a replica or a snapshot, which would bring back removed names and former
 * holders. In that case the directory is cleared and every node rewrites its entry.
 */
export const REGISTER = membershipScript(`
local record, timeout, is_first, seen_generation = ARGV[5], tonumber(ARGV[6]), ARGV[7] == '1', ARGV[8]
local seen_version, seen_changes = tonumber(ARGV[9]), tonumber(ARGV[10])
ignore_maxmemory()
local listed = redis.call('SISMEMBER', nodes, id) == 1
if head and head.generation == seen_generation and head.version < seen_version then
  for _, node in ipairs(redis.call('SMEMBERS', nodes)) do delete_keys(node) end
  redis.call('DEL', nodes, versions, cluster)
  head, maybe_legacy = false, true
end
local previous, known = member(id), redis.call('HGET', own, 'fence')
known = known or (previous and not previous.awaited and previous.fence)
if not is_first and known and epoch_of(known) ~= epoch_of(fence) then return 'REPLACED' end

if redis.call('EXISTS', nodes) == 0 then
  redis.call('SET', settling, '1', 'PX', ${DIRECTORY_SETTLE_MS})
  redis.call('SET', origin, fence, 'PX', ${KEY_SPARE_MS})
end
head = head or
  { generation = fence, new = true, version = 0, changes = 0, notices = 0, awaited = 0, clock = 0, upkeep = 0, ttl = 0, due = 0 }
head.version = math.max(head.version, seen_version)
local is_same = head.generation == seen_generation
local entry = { id = id, record = record, fence = fence, timeout = timeout, life = timeout }
local outcome, adopted = 'OK', {}
if is_first and previous and previous.tenure and not previous.awaited and redis.call('EXISTS', own_entries) == 1 then
  outcome, entry.tenure = 'ADOPTED', previous.tenure
  for _, field in ipairs(fields_of(previous)) do
    local holder, version, ref
    if not is_copy(field) then holder, version, ref = holder_of(field) end
    if is_copy(field) or (holder == id and not is_actor(field)) then
      adopted[#adopted + 1] = { field, version or 0, ref or '' }
    else
      remove_entry(previous, field)
    end
  end
elseif is_same then
  entry.tenure, entry.awaited = previous and previous.tenure, previous and previous.awaited
  if not previous or (not listed and #legacy_ids() > 0) then outcome = 'EXPELLED' end
else
  -- Whatever is here is incomplete or outdated, and names must wait until the node has written its own again.
  unindex_all(previous)
  redis.call('DEL', own, own_entries)
  entry.awaited = not is_first or (previous and not previous.legacy)
end
if is_first then redis.call('DEL', lost) end
entry.tenure = entry.tenure or head.version
set_member(id, entry)
if not (previous and previous.tenure == entry.tenure and previous.record == record) then announce(entry) end
grant_lease(entry)
redis.call('HSET', own, 'fence', fence, 'record', record, 'indexed', '1')
redis.call('SADD', own_entries, '')
redis.call('SADD', nodes, id)
legacy = nil
local sweep_in = sweep(0)
extend_own_keys()
return { outcome, adopted, report(is_same and changes_after(seen_changes), true, sweep_in) }
`);

/**
 * The part of a renewal that is needed only when something has changed or is due. Arguments: record, number of lost
 * names to acknowledge, last change number seen, milliseconds since the last renewal, then the members that the node
 * knows but the directory has lost. Returns a report.
 *
 * A node renews only after it has rewritten its entries, so it is no longer awaited.
 */
export const RENEW = membershipScript(`
local record, acknowledged, seen_changes, interval = ARGV[5], tonumber(ARGV[6]), tonumber(ARGV[7]), tonumber(ARGV[8])
if not is_intact() then return 'STALE' end
local entry = member(id)
if entry.taken and #redis.call('LRANGE', lost, acknowledged, -1) < entry.taken then return 'STALE' end
local has_lease = redis.call('PEXPIRE', key('lease', id), entry.life + ${KEY_SPARE_MS}) == 1
local is_changed = entry.record ~= record
if is_changed then set_record(entry, record) end
if is_changed or entry.awaited or entry.deadline or entry.taken or not has_lease then
  entry.awaited, entry.taken = nil, nil
  grant_lease(entry)
  set_member(id, entry)
end
if is_changed then announce(entry) end
if acknowledged > 0 then redis.call('LTRIM', lost, acknowledged, -1) end
head.new = is_new()
for i = 9, #ARGV do
  local missing = cjson.decode(ARGV[i])
  if not member(missing.id) then
    missing.awaited, missing.fence, missing.tenure, missing.deadline = true, nil, nil, nil
    redis.call('DEL', key('lease', missing.id))
    set_member(missing.id, missing)
    maybe_legacy = maybe_legacy or missing.legacy
  end
end
local sweep_in = (#ARGV > 8 or is_sweep_due()) and sweep(interval)
local changes = changes_after(seen_changes)
return report(changes, not changes, sweep_in)
`);

/**
 * Arguments: record, grace period. Without a grace period, removes the node. With one, releases only its actor names,
 * and leaves the rest for its next server.
 */
export const LEAVE = membershipScript(`
local record, grace, entry = ARGV[5], tonumber(ARGV[6]), head and member(id)
if not (entry and entry.fence and epoch_of(entry.fence) == epoch_of(fence)) then return 'STALE' end
ignore_maxmemory()
if grace > 0 then
  entry.fence, entry.life, entry.nameless = epoch_of(fence) .. '/closed', grace, is_intact() and not entry.awaited
  for _, field in ipairs(fields_of(entry)) do
    if is_actor(field) then remove_entry(entry, field) elseif not is_copy(field) then entry.nameless = false end
  end
  set_record(entry, record)
  grant_lease(entry)
  set_member(id, entry)
  announce(entry)
  sweep(0)
  extend_own_keys()
  save()
  return 'OK'
end
remove_member(entry, 'left')
save()
if redis.call('EXISTS', nodes) == 0 then redis.call('DEL', versions, settling, origin) end
for _, node in ipairs(member_ids()) do
  if not member(node).legacy then return 'OK' end
end
redis.call('DEL', cluster)
return 'OK'
`);

/** Arguments: name, ref, 1 to replace. Returns the name's new version or, if it is taken, its node and ref. */
export const PUBLISH = entryScript(`
local name, ref, replace = ARGV[5], ARGV[6], ARGV[7] == '1'
if not is_intact() then return 'STALE' end
if is_settling() then return 'SETTLING' end
local holder, version, taken = holder_of(name)
if holder == id and taken == ref then return version end
if holder and not replace then return { holder, taken } end
-- This is the first write, so Redis refuses new names at maxmemory.
local next_version = set_version(0, 1)
if holder and holder ~= id then take_from(holder, name, version) end
bind(name, next_version, ref)
save()
return next_version
`);

/**
 * Republishes a node's names. Arguments: name, version and ref for each. A name that another node took while this one
 * counted as dead stays with that node. After data loss, the higher version wins. Returns the names held by others, in
 * the format of `lost:ID`.
 */
export const RESTORE = entryScript(`
if not is_intact() then return 'STALE' end
ignore_maxmemory()
local is_contested, highest, refused = is_settling(), 0, {}
for i = 5, #ARGV, 3 do
  local name, version, ref = ARGV[i], tonumber(ARGV[i + 1]), ARGV[i + 2]
  local holder, other = holder_of(name)
  highest = math.max(highest, version)
  if holder and holder ~= id and not (is_contested and version > other) then
    refused[#refused + 1] = version .. ' ' .. name
  else
    if holder and holder ~= id then take_from(holder, name, other) end
    bind(name, version, ref)
  end
end
set_version(highest, 0)
save()
return refused
`);

/** Looks up a name, the only argument. Returns its ref in a list, or nil if no live node has published it. */
export const LOOK_UP = entryScript(`
if not is_current() then return 'STALE' end
local holder, _, ref = holder_of(ARGV[5])
if holder then return { ref } end
if is_settling() then return 'SETTLING' end
return false
`);

/** Lists the node as a holder of copies. The arguments are their fields. */
export const ADD = entryScript(`
if not is_intact() then return 'STALE' end
ignore_maxmemory()
local owner = owner_of(member(id))
for i = 5, #ARGV do
  local holders = other_holders(ARGV[i], owner)
  holders[#holders + 1] = owner
  redis.call('HSET', cluster, ARGV[i], table.concat(holders, ' '))
  redis.call('HSET', own, ARGV[i], '1')
end
redis.call('SADD', own_entries, unpack(ARGV, 5))
return 'OK'
`);

/** Removes names and copies of the node. The arguments are their fields. Returns the directory's new version. */
export const REMOVE = entryScript(`
if not is_intact() then return 'STALE' end
ignore_maxmemory()
for i = 5, #ARGV do remove_entry(member(id), ARGV[i]) end
set_version(0, 1)
save()
return head.version
`);

/** Returns the records of the live nodes that hold a copy of an object. The only argument is the object id. */
export const HOLDERS = entryScript(`
if not is_current() then return 'STALE' end
local field, records = 'copy:' .. ARGV[5], {}
for _, owner in ipairs(other_holders(field)) do
  local holder = living_member(owner)
  if holder then records[#records + 1] = holder.record end
end
for _, node in ipairs(legacy_ids()) do
  local hash = key('node', node)
  if redis.call('HEXISTS', hash, field) == 1 then records[#records + 1] = redis.call('HGET', hash, 'record') end
end
return records
`);

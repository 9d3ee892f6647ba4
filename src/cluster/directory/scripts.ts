import { DIRECTORY_SETTLE_MS, KEY_SPARE_MS, MAX_CLOCK_LAG_MS } from "../timeouts.ts";
import { TICKS_PER_MS } from "./cluster-clock.ts";
import { Script } from "./connection.ts";
import { BATCH, KEYS } from "./keys.ts";
import { SWEEP } from "./sweep.ts";

/** Number of withdrawals that the directory remembers. */
const MAX_WITHDRAWALS = 32_768;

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

local function delete_cluster()
  for _, node in ipairs(words(head and head.garbage)) do unlink(key('entries', node)) end
  unlink(cluster)
end

-- Saves, and returns a \`Report\`.
local function report(changes, with_members, sweep_in)
  record_call()
  save()
  local all = {}
  for _, node in ipairs(with_members and member_ids() or {}) do
    all[#all + 1] = redis.call('HGET', cluster, 'member:' .. node)
  end
  local taken = redis.call('LRANGE', lost, 0, ${BATCH - 1})
  return { cjson.encode(head), changes or {}, all, taken, sweep_in or -1, clock() }
end
`;

const NAMES = `
local function is_settling()
  if is_new() or head.awaited > 0 then return true end
  return #legacy_ids() > 0 and redis.call('EXISTS', settling) == 1 or is_legacy_missing
end

-- Legacy nodes count changes in a key of their own.
local function set_version(least, step)
  -- A registration may have followed a failover. A higher version hides that from nodes of 0.3, so show them a new
  -- generation instead: those that have not reconnected yet then rewrite their entries.
  if head.rejoined then head.generation, head.rejoined = head.rejoined, nil end
  head.version = math.max(head.version, tonumber(redis.call('GET', versions) or 0), least) + step
  redis.call('SET', versions, head.version, 'PX', head.ttl)
  return head.version
end

local taken_counts = {}

local function take_from(node, name, version)
  redis.call('HDEL', key('node', node), name)
  unindex(name, node)
  redis.call('RPUSH', key('lost', node), version .. ' ' .. name)
  taken_counts[node] = (taken_counts[node] or 0) + 1
end

local function save_names()
  for node, count in pairs(taken_counts) do
    redis.call('PEXPIRE', key('lost', node), head.ttl)
    head.notices = head.notices + 1
    -- Redis may evict the list before the node reads it. The count reveals that.
    local entry = member(node)
    if entry and not entry.legacy then
      entry.taken = (entry.taken or 0) + count
      set_member(node, entry)
    end
  end
  record_call()
  save()
end

local function bind(name, version, ref)
  redis.call('HSET', cluster, name, owner_of(member(id)) .. ' ' .. version .. ' ' .. ref)
  redis.call('HSET', own, name, version .. ' ' .. ref)
  redis.call('SADD', own_entries, name)
  redis.call('PUBLISH', prefix .. 'published', name)
end

-- Bindings of the name up to this version have ended.
local function withdrawn_version(name) return tonumber(redis.call('HGET', cluster, 'withdrawn:' .. name)) or -1 end

-- Records a withdrawal in a ring, in place of the oldest.
local function record_withdrawal(name, version)
  if withdrawn_version(name) >= version then return end
  head.withdrawals = ((head.withdrawals or 0) + 1) % ${MAX_WITHDRAWALS}
  local slot = 'withdrawal:' .. head.withdrawals
  local old_version, old_name = string.match(redis.call('HGET', cluster, slot) or '', '^(%d+) (.*)$')
  if old_name and withdrawn_version(old_name) == tonumber(old_version) then
    redis.call('HDEL', cluster, 'withdrawn:' .. old_name)
  end
  redis.call('HSET', cluster, slot, version .. ' ' .. name, 'withdrawn:' .. name, version)
end
`;

const membershipScript = (text: string) => new Script(KEYS + SWEEP + MEMBERSHIP + text);
const entryScript = (text: string) => new Script(KEYS + NAMES + text);

/**
 * Arguments: record, node timeout, 1 on first registration, the last origin and change number that the node has seen,
 * the time of day at which its server started, and the initial time of a new cluster clock. Returns REPLACED if the
 * node's server was restarted elsewhere. Otherwise returns EXPELLED or OK, and a report with all members.
 *
 * Redis may restart from older data, such as a replica or a snapshot, which would bring back removed names and former
 * holders. The first node that misses something clears the directory, and every node rewrites its entry.
 */
export const REGISTER = membershipScript(`
local record, timeout, is_first, seen_origin = ARGV[5], tonumber(ARGV[6]), ARGV[7] == '1', ARGV[8]
local seen_changes, started, initial_time = tonumber(ARGV[9]), tonumber(ARGV[10]), tonumber(ARGV[11])
ignore_maxmemory()
local listed = redis.call('SISMEMBER', nodes, id) == 1
local previous, known = member(id), redis.call('HGET', own, 'fence')
known = known or (previous and not previous.awaited and previous.fence)
local is_other_server = known and epoch_of(known) ~= epoch_of(fence)
local is_same = head and (head.origin or head.generation) == seen_origin

local function was_expelled()
  local changes = changes_after(seen_changes)
  for _, text in ipairs(changes or {}) do
    local change = cjson.decode(text)
    if change.gone and change.id == id then return true end
  end
  return not changes
end

local function is_rolled_back()
  if is_same and (head.version < seen_version or not (previous or was_expelled())) then return true end
  if is_other_server then return (tonumber(redis.call('HGET', own, 'started')) or started) < started end
  return lacks_calls()
end

if not is_first and is_rolled_back() then
  for _, node in ipairs(redis.call('SMEMBERS', nodes)) do
    unlink(key('node', node), key('entries', node), key('lost', node), key('lease', node))
  end
  redis.call('DEL', nodes, versions)
  delete_cluster()
  head, previous, is_same, members, maybe_legacy = false, false, false, {}, true
elseif not is_first and is_other_server then
  return 'REPLACED'
end

if redis.call('EXISTS', nodes) == 0 then
  redis.call('SET', settling, '1', 'PX', ${DIRECTORY_SETTLE_MS})
  redis.call('SET', origin, fence, 'PX', ${KEY_SPARE_MS})
end
if head then head.rejoined = fence end
head = head or
  { generation = fence, new = true, version = 0, changes = 0, notices = 0, awaited = 0, clock = 0, upkeep = 0, ttl = 0, due = 0 }
head.origin = head.origin or head.generation
head.version = math.max(head.version, seen_version)
if is_first and not head.time then time = initial_time end
-- This server's time of day may be ahead of that of the one that set the TTL.
if not is_first and clock() > time + ${MAX_CLOCK_LAG_MS * TICKS_PER_MS} then nodes_ttl = head.ttl end

local outcome, entry = 'OK', { id = id, record = record, fence = fence, timeout = timeout, life = timeout }
-- A new server cannot take over fields that it cannot list.
if previous and (not is_first or redis.call('EXISTS', own_entries) == 1) then entry.tenure = previous.tenure end
if not entry.tenure then unlink(own) end
-- If the node's names are incomplete, all names must wait until it has written them again.
if is_first then
  entry.awaited = previous and not previous.legacy and (previous.awaited or not entry.tenure)
else
  entry.awaited = not is_same or (previous and previous.awaited)
end
if is_same and (not previous or (not listed and #legacy_ids() > 0)) then outcome = 'EXPELLED' end
entry.tenure = entry.tenure or head.version
set_member(id, entry)
if not (previous and previous.tenure == entry.tenure and previous.record == record) then announce(entry) end
grant_lease(entry)
redis.call('HSET', own, 'fence', fence, 'record', record, 'indexed', '1', 'started', started)
redis.call('SADD', own_entries, '')
redis.call('SADD', nodes, id)
legacy = nil
local sweep_in = sweep(0)
extend_own_keys()
return { outcome, report(is_same and changes_after(seen_changes), true, sweep_in) }
`);

/**
 * The part of a renewal that is needed only when something has changed or is due. Arguments: record, number of lost
 * names to acknowledge, last change number seen, milliseconds since the last renewal, 1 if the node has rewritten its
 * entries, then the members that the node knows but the directory has lost. Returns a report.
 */
export const RENEW = membershipScript(`
local record, acknowledged, seen_changes, interval = ARGV[5], tonumber(ARGV[6]), tonumber(ARGV[7]), tonumber(ARGV[8])
if not is_intact() then return 'STALE' end
local entry = member(id)
local unread = entry.taken or 0
local last = acknowledged + unread - 1
if unread > 0 and #redis.call('LRANGE', lost, last, last) == 0 then return 'STALE' end
local has_lease = redis.call('PEXPIRE', key('lease', id), entry.life + ${KEY_SPARE_MS}) == 1
local is_changed = entry.record ~= record
if is_changed then set_record(entry, record) end
if is_changed or entry.awaited or entry.deadline or entry.taken or not has_lease then
  if ARGV[9] == '1' then entry.awaited = nil end
  entry.taken = unread > ${BATCH} and unread - ${BATCH} or nil
  grant_lease(entry)
  set_member(id, entry)
end
if is_changed then announce(entry) end
if acknowledged > 0 then redis.call('LTRIM', lost, acknowledged, -1) end
head.new = is_new()
for i = 10, #ARGV do
  local missing = cjson.decode(ARGV[i])
  if not member(missing.id) then
    missing.awaited, missing.fence, missing.tenure, missing.deadline = true, nil, nil, nil
    redis.call('DEL', key('lease', missing.id))
    set_member(missing.id, missing)
    maybe_legacy = maybe_legacy or missing.legacy
  end
end
local sweep_in = (#ARGV > 9 or is_sweep_due()) and sweep(interval)
local changes = changes_after(seen_changes)
return report(changes, not changes, sweep_in)
`);

/**
 * Arguments: record, grace period, 1 if the node has no names. Without a grace period, removes the node. With one, leaves
 * its entries for its next server.
 */
export const LEAVE = membershipScript(`
local record, grace, entry = ARGV[5], tonumber(ARGV[6]), head and member(id)
if not (entry and entry.fence and epoch_of(entry.fence) == epoch_of(fence)) then return 'STALE' end
ignore_maxmemory()
if grace > 0 then
  entry.nameless = ARGV[7] == '1'
  entry.fence, entry.life = epoch_of(fence) .. '/closed', grace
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
purge()
-- The node that sweeps next deletes the rest.
if head.garbage then head.due = head.ttl end
save()
if redis.call('EXISTS', nodes) == 0 then redis.call('DEL', versions, settling, origin) end
for _, node in ipairs(member_ids()) do
  if not member(node).legacy then return 'OK' end
end
delete_cluster()
return 'OK'
`);

/** Arguments: name, ref, 1 to replace. Returns the name's new version or, if it is taken, its node and ref. */
export const PUBLISH = entryScript(`
local name, ref, replace = ARGV[5], ARGV[6], ARGV[7] == '1'
if not is_intact() then return 'STALE' end
if is_settling() then return 'SETTLING' end
local holder, version, taken = holder_of(name)
if holder and not replace and not (holder == id and taken == ref) then return { holder, taken } end
-- This is the first write, so Redis refuses new names at maxmemory.
local next_version = set_version(clock(), 1)
if holder and holder ~= id then take_from(holder, name, version) end
bind(name, next_version, ref)
save_names()
return next_version
`);

/**
 * Republishes a node's names. Arguments: name, version and ref for each. The higher version wins, be it a binding or a
 * withdrawal. Returns the names that have lost, in the format of `lost:ID`.
 */
export const RESTORE = entryScript(`
if not is_intact() then return 'STALE' end
ignore_maxmemory()
local highest, refused = 0, {}
for i = 5, #ARGV, 3 do
  local name, version, ref = ARGV[i], tonumber(ARGV[i + 1]), ARGV[i + 2]
  local holder, other = holder_of(name)
  highest = math.max(highest, version)
  if (holder and holder ~= id and other >= version) or withdrawn_version(name) >= version then
    refused[#refused + 1] = version .. ' ' .. name
  else
    if holder and holder ~= id then take_from(holder, name, other) end
    bind(name, version, ref)
  end
end
set_version(highest, 0)
save_names()
return refused
`);

/** Looks up a name, the only argument. Returns its ref and version, or nil if no live node has published it. */
export const LOOK_UP = entryScript(`
if not is_current() then return 'STALE' end
local holder, version, ref = holder_of(ARGV[5])
if holder then return { ref, version } end
if is_settling() then return 'SETTLING' end
return false
`);

/** Lists the node as a holder of copies. The arguments are their fields. */
export const ADD = entryScript(`
if not is_intact() then return 'STALE' end
ignore_maxmemory()
local owner = owner_of(member(id))
for i = 5, #ARGV do
  local holders = other_holders(ARGV[i], id)
  holders[#holders + 1] = owner
  redis.call('HSET', cluster, ARGV[i], table.concat(holders, ' '))
  redis.call('HSET', own, ARGV[i], '1')
end
redis.call('SADD', own_entries, unpack(ARGV, 5))
record_call()
return 'OK'
`);

/**
 * Removes names and copies of the node. Arguments: for each, its field, and the version of the withdrawn binding or 0.
 * Older bindings of other nodes end too. Returns the directory's new version.
 */
export const REMOVE = entryScript(`
if not is_intact() then return 'STALE' end
ignore_maxmemory()
local highest = 0
for i = 5, #ARGV, 2 do
  local field, version = ARGV[i], tonumber(ARGV[i + 1])
  highest = math.max(highest, version)
  redis.call('HDEL', own, field)
  unindex(field, id)
  if version > 0 then
    local holder, other = holder_of(field)
    if not holder or other < version then
      if holder then take_from(holder, field, other) end
      record_withdrawal(field, version)
    end
  end
end
set_version(highest, 1)
save_names()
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

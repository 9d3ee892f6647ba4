-- Arguments: record, node timeout, 1 on first registration, the last origin and change number that the node has seen,
-- the time of day at which its server started, and the initial time of a new cluster clock. Returns REPLACED if the
-- node's server was restarted elsewhere, or FOREIGN with the number and record of a live node that has another sharing
-- number. Otherwise returns EXPELLED or OK, and a report with all members.
--
-- Redis may restart from older data, such as a replica or a snapshot, which would bring back removed names and former
-- holders. The first node that finds one of its writes missing clears the directory, and all nodes rewrite theirs.
local record, timeout, is_first, seen_origin = ARGV[5], tonumber(ARGV[6]), ARGV[7] == '1', ARGV[8]
local seen_changes, started, initial_time = tonumber(ARGV[9]), tonumber(ARGV[10]), tonumber(ARGV[11])
-- A running node must always get back in, so only a new server looks at the other numbers.
local rival, restarting = nil, {}
if is_first then rival, restarting = foreign_members(function(entry) return entry.id == id end) end
if rival then return { 'FOREIGN', rival } end
ignore_maxmemory()
local previous, known = member(id), redis.call('HGET', own, 'fence')
known = known or (previous and not previous.awaited and previous.fence)
local is_other_server = known and epoch_of(known) ~= epoch_of(fence)
local is_same = head and head.origin == seen_origin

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
    unlink(key('node', node), key('entries', node), key('lost', node), heartbeat_key(node))
  end
  redis.call('DEL', nodes)
  delete_cluster()
  head, previous, is_same, members, is_unscheduled = false, false, false, {}, true
elseif not is_first and is_other_server then
  return 'REPLACED'
end

if not head then
  head = { origin = fence, new = true, version = 0, changes = 0, notices = 0, awaited = 0, clock = 0, upkeep = 0,
    ttl = 0, due = 0 }
  -- Nodes that have stopped for the same upgrade must not count as gone, or the objects that they need would be released.
  for _, entry in ipairs(restarting) do
    set_member(entry.id, entry)
    renew_heartbeat(entry)
  end
end
head.version = math.max(head.version, seen_version)
if is_first and not head.time then time = initial_time end
-- After a failover, this Redis server's clock may be ahead of the one that set the TTL. Then ignore the elapsed time.
if not is_first and clock() > time + MAX_CLOCK_LAG_MS * TICKS_PER_MS then nodes_ttl = head.ttl end

local outcome, entry = 'OK', { id = id, record = record, fence = fence, timeout = timeout, life = timeout }
-- A new server cannot take over fields that it cannot list.
if previous and (not is_first or redis.call('EXISTS', own_entries) == 1) then entry.tenure = previous.tenure end
if not entry.tenure then unlink(own) end
-- If the node's names are incomplete, all names must wait until it has written them again.
if is_first then
  entry.awaited = previous and (previous.awaited or not entry.tenure)
else
  entry.awaited = not is_same or (previous and previous.awaited)
end
if is_same and not previous then outcome = 'EXPELLED' end
entry.tenure = entry.tenure or head.version
set_member(id, entry)
if not (previous and previous.tenure == entry.tenure and previous.record == record) then announce(entry) end
renew_heartbeat(entry)
redis.call('HSET', own, 'fence', fence, 'started', started)
redis.call('SADD', own_entries, '')
redis.call('SADD', nodes, id)
local sweep_in = sweep(0)
extend_own_keys()
return { outcome, report(is_same and changes_after(seen_changes), true, sweep_in) }

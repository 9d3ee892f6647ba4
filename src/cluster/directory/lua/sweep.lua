-- Finds dead nodes and extends the TTLs of all keys. A sweep visits every member, so it runs only when a heartbeat can
-- have expired, in whichever node's renewal comes first: `head.due` is the TTL that `nodes` will have then.
--
-- A heartbeat's TTL is the node's timeout plus KEY_SPARE_MS, so an expired one differs from one that Redis has evicted.
-- Its node becomes a suspect: it gets a `deadline`, and loses the heartbeat so that its next renewal notices.
--
-- Deadlines refer to `head.clock`, which advances by little more than the planned time between two sweeps. Neither an
-- outage of Redis nor a step of its clock can therefore expel a node.

-- Milliseconds until a node's heartbeat expires, or nil if the heartbeat is missing.
local function time_left(node)
  local ttl = tonumber(redis.pcall('PTTL', heartbeat_key(node))) or -1
  if ttl < 0 then return nil end
  -- Redis's clock was set back.
  if ttl > head.ttl and ttl > member(node).life + KEY_SPARE_MS then
    ttl = member(node).life + KEY_SPARE_MS
    redis.call('PEXPIRE', heartbeat_key(node), ttl)
  end
  return ttl - KEY_SPARE_MS
end

-- Returns the milliseconds until the node must be checked again, or nil if it was expelled.
local function check(node)
  local left = time_left(node)
  if left and left > 0 then return left end
  local entry = member(node)
  if not entry.deadline then
    entry.deadline = head.clock + (left and 0 or entry.life) + SUSPECT_MS
    set_member(node, entry)
    redis.call('DEL', heartbeat_key(node))
  end
  if entry.deadline > head.clock then return entry.deadline - head.clock end
  -- If the caller has only just reconnected, the same outage may still affect the suspect.
  local needed = entry.timeout + SUSPECT_MS
  if steady < needed then
    head.steady = math.min(head.steady or needed, needed)
    return RENEWAL_MS
  end
  remove_member(entry, 'died')
end

local function extend_keys(lefts)
  head.upkeep = head.clock
  for _, node in ipairs(redis.call('SMEMBERS', nodes)) do
    if not lefts[node] and redis.call('EXISTS', key('node', node)) == 0 then redis.call('SREM', nodes, node) end
  end
  for node in pairs(lefts) do
    local has_hash = redis.call('PEXPIRE', key('node', node), head.ttl)
    if has_hash + redis.call('PEXPIRE', key('entries', node), head.ttl) < 2 then head.notices = head.notices + 1 end
    if is_unscheduled and has_hash == 1 then redis.call('SADD', nodes, node) end
    if is_unscheduled then redis.call('PEXPIRE', key('lost', node), head.ttl) end
  end
end

local function is_sweep_due()
  return is_unscheduled or nodes_ttl <= head.due or nodes_ttl > head.ttl or (head.steady and steady >= head.steady)
end

-- Returns the milliseconds until the next sweep. Without PTTL, the elapsed time is estimated from `interval`.
local function sweep(interval)
  local ttl = tonumber(redis.pcall('PTTL', cluster))
  local elapsed = ttl and head.ttl - ttl or math.floor(interval / #member_ids())
  head.clock = head.clock + math.max(0, math.min(elapsed, head.ttl - head.due + RENEWAL_MS))
  head.steady, head.time = nil, clock(0)
  local lefts, soonest, latest = {}, KEY_UPKEEP_MS, 0
  for _, node in ipairs(member_ids()) do
    local left = check(node)
    if left then lefts[node], soonest, latest = left, math.min(soonest, left), math.max(latest, left) end
  end
  head.ttl = latest + KEY_SPARE_MS
  head.due, nodes_ttl = head.ttl - soonest, head.ttl
  purge()
  if is_unscheduled or head.clock + soonest > head.upkeep + KEY_UPKEEP_MS then extend_keys(lefts) end
  redis.call('PEXPIRE', cluster, head.ttl)
  redis.call('PEXPIRE', nodes, head.ttl)
  return soonest
end

-- Finds dead nodes and extends the TTLs of all keys. A sweep visits every member, so it runs only when a heartbeat can
-- have expired, in whichever node's renewal comes first: `head.due` is the TTL that `nodes` will have then.
--
-- A heartbeat's TTL is the node's timeout plus KEY_SPARE_MS, so an expired one differs from one that Redis has evicted.
-- Its node becomes a suspect: it gets a `deadline`, and loses the heartbeat so that its next renewal notices.
--
-- Deadlines refer to `head.clock`, which advances by little more than the planned time between two sweeps. Neither an
-- outage of Redis nor a step of its clock can therefore expel a node.

-- Lists legacy nodes as members, since they do not write to the cluster's hash themselves.
local function import_legacy_nodes()
  for _, node in ipairs(legacy_ids()) do
    local previous, record = member(node), redis.call('HGET', key('node', node), 'record')
    if not previous or previous.record ~= record or previous.deadline or previous.awaited then
      discard_fields(node)
      local life = LEGACY_NODE_LIFE_MS
      set_member(node, { id = node, record = record, legacy = true, timeout = life, life = life })
      announce(member(node))
    end
  end
end

-- Milliseconds until a node's heartbeat expires, or nil if the heartbeat is missing.
local function time_left(node)
  if maybe_legacy and member(node).legacy and not member(node).awaited then
    redis.pcall('PEXPIRE', key('node', node), LEGACY_NODE_LIFE_MS, 'LT')
    return redis.call('EXISTS', key('node', node)) * LEGACY_NODE_LIFE_MS
  end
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
    entry.has_left = entry.legacy and not entry.awaited and redis.call('SISMEMBER', nodes, node) == 0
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
  remove_member(entry, entry.has_left and 'left' or 'died')
end

local function extend_keys(lefts, has_legacy)
  head.upkeep = head.clock
  for _, node in ipairs(redis.call('SMEMBERS', nodes)) do
    if not lefts[node] and redis.call('EXISTS', key('node', node)) == 0 then redis.call('SREM', nodes, node) end
  end
  for node, left in pairs(lefts) do
    if not (has_legacy and member(node).legacy) then
      -- Legacy nodes count a node as alive while its hash exists.
      local has_hash = redis.call('PEXPIRE', key('node', node), has_legacy and left + LEGACY_NODE_LIFE_MS or head.ttl)
      if has_hash + redis.call('PEXPIRE', key('entries', node), head.ttl) < 2 then head.notices = head.notices + 1 end
      if maybe_legacy and has_hash == 1 then redis.call('SADD', nodes, node) end
      if maybe_legacy then redis.call('PEXPIRE', key('lost', node), head.ttl) end
    end
  end
  redis.call('PEXPIRE', origin, head.ttl)
  redis.call('PEXPIRE', versions, head.ttl)
end

local function is_sweep_due()
  return maybe_legacy or nodes_ttl <= head.due or nodes_ttl > head.ttl or (head.steady and steady >= head.steady)
end

-- Returns the milliseconds until the next sweep. Without PTTL, the elapsed time is estimated from `interval`.
local function sweep(interval)
  local ttl = tonumber(redis.pcall('PTTL', cluster))
  local elapsed = ttl and head.ttl - ttl or math.floor(interval / #member_ids())
  head.clock = head.clock + math.max(0, math.min(elapsed, head.ttl - head.due + RENEWAL_MS))
  head.steady, head.time = nil, clock(0)
  import_legacy_nodes()
  local lefts, soonest, latest, has_legacy = {}, KEY_UPKEEP_MS, 0, false
  for _, node in ipairs(member_ids()) do
    local left = check(node)
    if left then
      lefts[node], soonest, latest = left, math.min(soonest, left), math.max(latest, left)
      has_legacy = has_legacy or (maybe_legacy and member(node).legacy)
    end
  end
  head.ttl = latest + KEY_SPARE_MS
  head.due, nodes_ttl = head.ttl - soonest, head.ttl
  purge()
  if maybe_legacy or head.clock + soonest > head.upkeep + KEY_UPKEEP_MS then extend_keys(lefts, has_legacy) end
  redis.call('PEXPIRE', cluster, head.ttl)
  redis.call('PEXPIRE', nodes, has_legacy and LEGACY_NODE_LIFE_MS or head.ttl)
  if maybe_legacy then redis.pcall('PEXPIRE', settling, DIRECTORY_SETTLE_MS, 'LT') end
  if has_legacy and head.awaited > 0 then redis.call('SET', settling, '1', 'PX', DIRECTORY_SETTLE_MS) end
  return soonest
end

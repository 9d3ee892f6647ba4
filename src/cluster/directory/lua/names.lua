-- Helpers of the scripts for names and copies. They take and return names as hash fields, so they handle the names of
-- objects and actors alike.

-- Number of withdrawals that the directory remembers.
local MAX_WITHDRAWALS = 32768

local function is_settling() return is_new() or head.awaited > 0 end

local function set_version(least, step)
  head.version = math.max(head.version, least) + step
  return head.version
end

local taken_counts = {}

local function take_from(node, name, version)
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
    if entry then
      entry.taken = (entry.taken or 0) + count
      set_member(node, entry)
    end
  end
  record_call()
  save()
end

local function bind(name, version, ref)
  redis.call('HSET', cluster, name, owner_of(member(id)) .. ' ' .. version .. ' ' .. ref)
  redis.call('SADD', own_entries, name)
  redis.call('PUBLISH', prefix .. 'published', name)
end

-- Bindings of the name up to this version have ended.
local function withdrawn_version(name) return tonumber(redis.call('HGET', cluster, 'withdrawn:' .. name)) or -1 end

-- Records a withdrawal in a ring, in place of the oldest.
local function record_withdrawal(name, version)
  if withdrawn_version(name) >= version then return end
  head.withdrawals = ((head.withdrawals or 0) + 1) % MAX_WITHDRAWALS
  local slot = 'withdrawal:' .. head.withdrawals
  local old_version, old_name = string.match(redis.call('HGET', cluster, slot) or '', '^(%d+) (.*)$')
  if old_name and withdrawn_version(old_name) == tonumber(old_version) then
    redis.call('HDEL', cluster, 'withdrawn:' .. old_name)
  end
  redis.call('HSET', cluster, slot, version .. ' ' .. name, 'withdrawn:' .. name, version)
end

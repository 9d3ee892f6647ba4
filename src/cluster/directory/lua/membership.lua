-- Helpers of the scripts that change the membership.

local function renew_heartbeat(entry)
  redis.call('SET', heartbeat_key(entry.id), '1', 'PX', entry.life + KEY_SPARE_MS)
  entry.deadline = nil
end

local function extend_own_keys()
  redis.call('PEXPIRE', own, head.ttl)
  redis.call('PEXPIRE', own_entries, head.ttl)
end

local function delete_cluster()
  for _, node in ipairs(words(head and head.garbage)) do unlink(key('entries', node)) end
  unlink(cluster)
end

-- Saves, and returns a `Report`.
local function report(changes, with_members, sweep_in)
  record_call()
  save()
  local all = {}
  for _, node in ipairs(with_members and member_ids() or {}) do
    all[#all + 1] = redis.call('HGET', cluster, 'member:' .. node)
  end
  local taken = redis.call('LRANGE', lost, 0, BATCH - 1)
  return { cjson.encode(head), changes or {}, all, taken, sweep_in or -1, clock() }
end

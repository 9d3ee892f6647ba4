-- The start of every script: access to the keys that "The cluster directory" in docs/internals/format.md describes.
--
-- Members, names and copies share the hash `cluster`, so Redis can evict them only together, which every node notices
-- and handles as data loss. A missing key never means that a node has died.
--
-- Every script takes the prefix, the node's id, its fence, and a list of numbers: how many milliseconds the node has
-- been in contact with the directory, its cluster time, the highest version that it has seen, the sequence number of
-- the last call whose effect it relies on, and that of this call. A delayed command from an earlier start or connection
-- carries a stale fence and has no effect.

-- Maximum fields that a script purges if it had to read a node's whole set, because the ACL lacks SSCAN.
local MAX_PURGED = 20000
-- Number of membership changes that the directory remembers. A node that has missed more reads the whole list.
local MAX_CHANGES = 1024

local prefix, id, fence = ARGV[1], ARGV[2], ARGV[3]
local steady, time, seen_version, relied_on, sequence = unpack(cjson.decode(ARGV[4]))
local cluster, nodes = prefix .. 'cluster', prefix .. 'nodes'
local function key(kind, node) return prefix .. kind .. ':' .. node end
local function heartbeat_key(node) return key('lease', node) end
local own, own_entries, lost = key('node', id), key('entries', id), key('lost', id)

local function read(field)
  local text = redis.call('HGET', cluster, field)
  return text and cjson.decode(text)
end

local function words(text)
  local list = {}
  for word in string.gmatch(text or '', '%S+') do list[#list + 1] = word end
  return list
end

local function epoch_of(some_fence) return string.match(some_fence, '^[^/]*') end

local head = read('head')
local nodes_ttl = tonumber(redis.pcall('PTTL', nodes)) or -1
-- Without that TTL, every renewal sweeps. The key may be missing, or the user may not call PTTL.
local is_unscheduled = nodes_ttl < 0

-- At maxmemory, Redis refuses to allocate only until the script's first write. Deleting a missing key counts as one.
local function ignore_maxmemory() redis.call('DEL', prefix .. 'none') end

-- Frees large keys in the background, if the ACL allows it.
local function unlink(...)
  if not tonumber(redis.pcall('UNLINK', ...)) then redis.call('DEL', ...) end
end

-- The cluster time. `head.time` is that of the last sweep, which also set the TTL of `nodes`.
local function clock(margin_ms)
  local elapsed = is_unscheduled and 0 or math.max(0, head.ttl - nodes_ttl)
  -- TTLs are rounded, and nodes send this time back. Without a margin, the error would accumulate.
  return math.max(time, head.version, (head.time or 0) + (elapsed - (margin_ms or 1)) * TICKS_PER_MS)
end

local members, ids, ids_changed = {}, nil, false

local function member(node)
  if members[node] == nil then members[node] = read('member:' .. node) end
  return members[node]
end

local function member_ids()
  ids = ids or words(redis.call('HGET', cluster, 'members'))
  return ids
end

local function holds_up_names(entry) return entry and entry.awaited and not entry.nameless and 1 or 0 end

-- Adds, replaces or (given false) removes a member.
local function set_member(node, entry)
  local previous = read('member:' .. node)
  head.awaited = head.awaited + holds_up_names(entry) - holds_up_names(previous)
  members[node] = entry
  if entry then
    redis.call('HSET', cluster, 'member:' .. node, cjson.encode(entry))
  else
    redis.call('HDEL', cluster, 'member:' .. node)
  end
  if previous and entry then return end
  local others = {}
  for _, other in ipairs(member_ids()) do
    if other ~= node then others[#others + 1] = other end
  end
  if entry then others[#others + 1] = node end
  ids, ids_changed = others, true
end

local function change_field(number) return 'change:' .. number % MAX_CHANGES end

local function announce(change)
  head.changes, head.version = head.changes + 1, head.version + 1
  redis.call('HSET', cluster, change_field(head.changes), cjson.encode(change))
end

-- Returns nil if the directory no longer has them all.
local function changes_after(number)
  if head.changes - number > MAX_CHANGES then return nil end
  local changes = {}
  for n = number + 1, head.changes do changes[#changes + 1] = redis.call('HGET', cluster, change_field(n)) end
  return changes
end

local function save()
  if ids_changed then redis.call('HSET', cluster, 'members', table.concat(ids, ' ')) end
  redis.call('HSET', cluster, 'head', cjson.encode(head))
end

local last_call

-- Only the node itself raises its sequence number, so the writes of others cannot hide a rollback from it.
local function lacks_calls()
  last_call = tonumber(redis.call('HGET', own, 'sequence'))
  return last_call and last_call < relied_on
end

-- A call that was sent again after NOSCRIPT may run after a later one, so never lower the number.
local function record_call() redis.call('HSET', own, 'sequence', math.max(sequence, last_call or 0)) end

local function is_current()
  return head and member(id) and member(id).fence == fence and head.version >= seen_version and not lacks_calls()
end

-- Also requires the node's own keys, which Redis may have evicted.
local function is_intact() return is_current() and redis.call('EXISTS', own, own_entries) == 2 end

-- Whether the directory was empty so recently that nodes may not have noticed yet.
local function is_new() return head.new and steady < DIRECTORY_SETTLE_MS end

-- Names and copies refer to their node by "ID/TENURE". The tenure survives a restart but not an expulsion.
local function owner_of(entry) return entry.id .. '/' .. entry.tenure end

local function node_of(owner) return string.match(owner, '^[^/]*') end

local function living_member(owner)
  local entry = member(node_of(owner))
  return entry and entry.tenure and owner_of(entry) == owner and entry
end

local function is_copy(field) return string.sub(field, 1, 5) == 'copy:' end

local function other_holders(field, node)
  local others = {}
  for _, holder in ipairs(words(redis.call('HGET', cluster, field))) do
    if node_of(holder) ~= node then others[#others + 1] = holder end
  end
  return others
end

local function unindex(field, node)
  redis.call('SREM', key('entries', node), field)
  if is_copy(field) then
    local others = other_holders(field, node)
    if #others > 0 then return redis.call('HSET', cluster, field, table.concat(others, ' ')) end
  elseif node_of(redis.call('HGET', cluster, field) or '') ~= node then
    return
  end
  redis.call('HDEL', cluster, field)
end

-- Returns the next cursor and about a batch of a node's fields, or all of them if the ACL lacks SSCAN.
local function scan(node, cursor)
  local page = redis.pcall('SSCAN', key('entries', node), cursor, 'COUNT', BATCH)
  if page.err then return '0', redis.call('SMEMBERS', key('entries', node)) end
  return page[1], page[2]
end

-- The fields of a former member no longer count, so they can be deleted later.
local function discard_fields(node)
  if redis.call('PEXPIRE', key('entries', node), head.ttl) == 0 then return end
  head.garbage = head.garbage and head.garbage .. ' ' .. node or node
end

-- Deletes about a batch of discarded fields. A node that has rejoined removes its old fields itself.
local function purge()
  local queue, budget = words(head.garbage), BATCH
  while #queue > 0 and budget > 0 do
    local node, fields = queue[1], {}
    local is_back = member(node) and member(node).tenure
    if not is_back then head.cursor, fields = scan(node, head.cursor or '0') end
    for i = 1, math.min(#fields, MAX_PURGED) do unindex(fields[i], node) end
    budget = budget - #fields - 1
    if is_back or redis.call('PEXPIRE', key('entries', node), head.ttl) == 0 then
      table.remove(queue, 1)
      head.cursor = nil
    end
  end
  head.garbage = queue[1] and table.concat(queue, ' ')
end

local function remove_member(entry, reason)
  discard_fields(entry.id)
  unlink(key('node', entry.id), key('lost', entry.id), heartbeat_key(entry.id))
  redis.call('SREM', nodes, entry.id)
  set_member(entry.id, false)
  announce({ id = entry.id, gone = reason })
end

-- Returns the node, version and ref of a name, or nothing if no living node has it.
local function holder_of(name)
  local owner, version, ref = string.match(redis.call('HGET', cluster, name) or '', '^(%S+) (%d+) (.*)$')
  local holder = owner and living_member(owner)
  if holder then return holder.id, tonumber(version), ref end
end

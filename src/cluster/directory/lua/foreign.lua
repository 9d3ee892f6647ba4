-- Reads the members that have another sharing number, and writes none of their keys. Every release must therefore keep
-- the fields that this reads: see "The cluster directory" in docs/internals/format.md.

-- How many numbers above this release's own are searched. The ACL does not allow listing keys.
local LATER_NUMBERS = 16

-- Returns the number and record of a live member, if there is one. Otherwise also returns entries for the other nodes
-- whose servers have announced a restart. `is_own` recognizes the entry of this node's previous server, which may have
-- been killed a moment ago.
local function foreign_members(is_own)
  local root, restarting = string.match(prefix, '^(.*:)%d+:$'), {}
  for number = 0, SHARING + LATER_NUMBERS do
    -- The keys of 0.8 and earlier have no number.
    local other = number == 0 and root or root .. number .. ':'
    for _, node in ipairs(words(number ~= SHARING and redis.call('HGET', other .. 'cluster', 'members'))) do
      local entry = cjson.decode(redis.call('HGET', other .. 'cluster', 'member:' .. node))
      local heartbeat = other .. 'lease:' .. node
      local ttl = tonumber(redis.pcall('PTTL', heartbeat))
      local left = ttl and ttl - KEY_SPARE_MS or redis.call('EXISTS', heartbeat) * entry.life
      if left > 0 and not is_own(entry) then
        if not string.find(entry.fence or '', '/closed$') then return { number, entry.record } end
        restarting[#restarting + 1] = { id = node, record = entry.record, fence = entry.fence, timeout = entry.timeout,
          life = left, nameless = entry.nameless, awaited = true }
      end
    end
  end
  return nil, restarting
end


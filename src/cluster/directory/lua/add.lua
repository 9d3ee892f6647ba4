-- Lists the node as a holder of copies. The arguments are their fields.
if not is_intact() then return 'STALE' end
ignore_maxmemory()
local owner = owner_of(member(id))
for i = 5, #ARGV do
  local holders = other_holders(ARGV[i], id)
  holders[#holders + 1] = owner
  redis.call('HSET', cluster, ARGV[i], table.concat(holders, ' '))
end
redis.call('SADD', own_entries, unpack(ARGV, 5))
record_call()
return 'OK'

-- Returns the records of the live nodes that hold a copy of an object. The only argument is the object id.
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

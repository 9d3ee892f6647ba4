-- Returns the records of the live nodes that hold a copy of an object. The only argument is the object id.
if not is_current() then return 'STALE' end
local records = {}
for _, owner in ipairs(other_holders('copy:' .. ARGV[5])) do
  local holder = living_member(owner)
  if holder then records[#records + 1] = holder.record end
end
return records

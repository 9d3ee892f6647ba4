-- Removes names and copies of the node. Arguments: for each, its field, and the version of the withdrawn binding or 0.
-- Older bindings of other nodes end too. Returns the directory's new version.
if not is_intact() then return 'STALE' end
ignore_maxmemory()
local highest = 0
for i = 5, #ARGV, 2 do
  local field, version = ARGV[i], tonumber(ARGV[i + 1])
  highest = math.max(highest, version)
  unindex(field, id)
  if version > 0 then
    local holder, other = holder_of(field)
    if not holder or other < version then
      if holder then take_from(holder, field, other) end
      record_withdrawal(field, version)
    end
  end
end
set_version(highest, 1)
save_names()
return head.version

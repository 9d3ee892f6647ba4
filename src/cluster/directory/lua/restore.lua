-- Republishes a node's names. Arguments: name, version and ref for each. The higher version wins, be it a binding or a
-- withdrawal. Returns the names that have lost, in the format of `lost:ID`.
if not is_intact() then return 'STALE' end
ignore_maxmemory()
local highest, refused = 0, {}
for i = 5, #ARGV, 3 do
  local name, version, ref = ARGV[i], tonumber(ARGV[i + 1]), ARGV[i + 2]
  local holder, other = holder_of(name)
  highest = math.max(highest, version)
  if (holder and holder ~= id and other >= version) or withdrawn_version(name) >= version then
    refused[#refused + 1] = version .. ' ' .. name
  else
    if holder and holder ~= id then take_from(holder, name, other) end
    bind(name, version, ref)
  end
end
set_version(highest, 0)
save_names()
return refused

-- The arguments are fields. Returns field, version and ref of those that are names of this node.
if not is_intact() then return 'STALE' end
local names = {}
for i = 5, #ARGV do
  local holder, version, ref = holder_of(ARGV[i])
  if holder == id then names[#names + 1] = { ARGV[i], version, ref } end
end
return names

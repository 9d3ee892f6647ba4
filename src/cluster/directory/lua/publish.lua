-- Arguments: name, ref, 1 to replace. Returns the name's new version, or 0 if it is taken, and its node so far, if any.
local name, ref, replace = ARGV[5], ARGV[6], ARGV[7] == '1'
if not is_intact() then return 'STALE' end
if is_settling() then return 'SETTLING' end
local holder, version, taken = holder_of(name)
if holder and not replace and not (holder == id and taken == ref) then return { 0, holder } end
local next_version = set_version(clock(), 1)
-- This is the first write, so Redis refuses new names at maxmemory.
bind(name, next_version, ref)
if holder and holder ~= id then take_from(holder, name, version) end
save_names()
return { next_version, holder or nil }

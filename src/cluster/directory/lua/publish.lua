-- Arguments: name, ref, 1 to replace. Returns the name's new version or, if it is taken, its node and ref.
local name, ref, replace = ARGV[5], ARGV[6], ARGV[7] == '1'
if not is_intact() then return 'STALE' end
if is_settling() then return 'SETTLING' end
local holder, version, taken = holder_of(name)
if holder and not replace and not (holder == id and taken == ref) then return { holder, taken } end
-- This is the first write, so Redis refuses new names at maxmemory.
local next_version = set_version(clock(), 1)
if holder and holder ~= id then take_from(holder, name, version) end
bind(name, next_version, ref)
save_names()
return next_version

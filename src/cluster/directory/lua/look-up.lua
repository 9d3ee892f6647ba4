-- Looks up a name, the only argument. Returns its ref and version, or nil if no live node has published it.
if not is_current() then return 'STALE' end
local holder, version, ref = holder_of(ARGV[5])
if holder then return { ref, version } end
if is_settling() then return 'SETTLING' end
return false

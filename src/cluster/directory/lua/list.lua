-- Argument: a cursor, "0" at first. Returns the next cursor, "0" at the end, and some of the node's fields.
if not is_intact() then return 'STALE' end
return { scan(id, ARGV[5]) }

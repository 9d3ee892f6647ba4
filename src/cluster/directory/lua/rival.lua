-- Returns the number and record of a live node with another sharing number, or nil. The only argument is the address of
-- the caller, which has no id yet.
return (foreign_members(function(entry) return cjson.decode(entry.record).address == ARGV[5] end))

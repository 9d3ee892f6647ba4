-- Deletes fields of former members. Returns MORE if some are left.
if not is_current() then return 'STALE' end
ignore_maxmemory()
purge()
save()
return head.garbage and 'MORE' or 'OK'

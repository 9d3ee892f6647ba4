-- Arguments: record, grace period, 1 if the node has no names. Without a grace period, removes the node. With one,
-- leaves its entries for its next server.
local record, grace, entry = ARGV[5], tonumber(ARGV[6]), head and member(id)
if not (entry and entry.fence and epoch_of(entry.fence) == epoch_of(fence)) then return 'STALE' end
ignore_maxmemory()
if grace > 0 then
  entry.nameless = ARGV[7] == '1'
  entry.fence, entry.life = epoch_of(fence) .. '/closed', grace
  entry.record = record
  renew_heartbeat(entry)
  set_member(id, entry)
  announce(entry)
  sweep(0)
  extend_own_keys()
  save()
  return 'OK'
end
remove_member(entry, 'left')
purge()
-- The node that sweeps next deletes the rest.
if head.garbage then head.due = head.ttl end
save()
if #member_ids() == 0 then delete_cluster() end
return 'OK'

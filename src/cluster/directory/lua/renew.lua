-- The part of a renewal that is needed only when something has changed or is due. Arguments: record, number of lost
-- names to acknowledge, last change number seen, milliseconds since the last renewal, 1 if the node has rewritten its
-- entries, then the members that the node knows but the directory has lost. Returns a report.
local record, acknowledged, seen_changes, interval = ARGV[5], tonumber(ARGV[6]), tonumber(ARGV[7]), tonumber(ARGV[8])
if not is_intact() then return 'STALE' end
local entry = member(id)
local unread = entry.taken or 0
local last = acknowledged + unread - 1
if unread > 0 and #redis.call('LRANGE', lost, last, last) == 0 then return 'STALE' end
local has_heartbeat = redis.call('PEXPIRE', heartbeat_key(id), entry.life + KEY_SPARE_MS) == 1
local is_changed = entry.record ~= record
entry.record = record
if is_changed or entry.awaited or entry.deadline or entry.taken or not has_heartbeat then
  if ARGV[9] == '1' then entry.awaited = nil end
  entry.taken = unread > BATCH and unread - BATCH or nil
  renew_heartbeat(entry)
  set_member(id, entry)
end
if is_changed then announce(entry) end
if acknowledged > 0 then redis.call('LTRIM', lost, acknowledged, -1) end
head.new = is_new()
for i = 10, #ARGV do
  local missing = cjson.decode(ARGV[i])
  if not member(missing.id) then
    missing.awaited, missing.fence, missing.tenure, missing.deadline = true, nil, nil, nil
    redis.call('DEL', heartbeat_key(missing.id))
    set_member(missing.id, missing)
  end
end
local sweep_in = (#ARGV > 9 or is_sweep_due()) and sweep(interval)
local changes = changes_after(seen_changes)
return report(changes, not changes, sweep_in)

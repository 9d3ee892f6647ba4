import { DIRECTORY_OUTAGE_MS, DIRECTORY_SETTLE_MS } from "../timeouts.ts";
import { Script } from "./connection.ts";
import { LIFE_MS } from "./members.ts";

/**
 * Keys in the directory, under the cluster's prefix. Every key expires unless a live node renews it.
 *
 * - `nodes`: set of all node ids
 * - `node:ID`: a hash per node, with the fields `fence`, `record`, `name:NAME` ("version ref"), `actor:NAME` ("version
 * node") and `copy:OBJECT`
 * - `lost:ID`: names that other nodes have taken over from this one ("version name")
 * - `version`: change counter, also used as the version of a name. Adding a name or removing a field increments it
 * - `origin`: fence of the node that found the directory empty; distinguishes this run of versions from earlier ones
 * - `settling`: exists briefly after the directory was empty or frozen, while the nodes re-register
 *
 * Scripts take and return names as hash fields, so they handle object and actor names alike.
 *
 * Keys also expire while Redis is frozen. Every renewal extends `nodes`, so a low TTL on it reveals a period without
 * renewals. This check is skipped for users who may not call PTTL.
 *
 * A delayed command from an earlier start or connection carries a stale fence and has no effect.
 */
const COMMON = `
local prefix, id, fence = ARGV[1], ARGV[2], ARGV[3]
local nodes, versions, settling = prefix .. 'nodes', prefix .. 'version', prefix .. 'settling'
local origin = prefix .. 'origin'
local own, lost = prefix .. 'node:' .. id, prefix .. 'lost:' .. id

local life_left = tonumber(redis.pcall('PTTL', nodes)) or -1
if life_left >= 0 and life_left < ${LIFE_MS - DIRECTORY_OUTAGE_MS} then redis.pcall('SET', settling, '1', 'PX', ${DIRECTORY_SETTLE_MS}) end

local function is_current()
  return redis.call('HGET', own, 'fence') == fence and redis.call('SISMEMBER', nodes, id) == 1
end

local function living()
  local ids = {}
  for _, node in ipairs(redis.call('SMEMBERS', nodes)) do
    if redis.call('EXISTS', prefix .. 'node:' .. node) == 1 then ids[#ids + 1] = node end
  end
  return ids
end

local function holder_of(ids, name)
  for _, node in ipairs(ids) do
    local value = redis.call('HGET', prefix .. 'node:' .. node, name)
    if value then
      local version, ref = string.match(value, '^(%d+) (.*)$')
      return node, tonumber(version), ref
    end
  end
end

local function latest()
  return tonumber(redis.call('GET', versions) or 0)
end

-- Out of memory, INCR fails but deletions still work.
local function count_change(life)
  redis.pcall('INCR', versions)
  redis.call('PEXPIRE', versions, life)
  return latest()
end

local function take_from(node, name, version, life)
  redis.call('HDEL', prefix .. 'node:' .. node, name)
  redis.call('RPUSH', prefix .. 'lost:' .. node, version .. ' ' .. name)
  redis.call('PEXPIRE', prefix .. 'lost:' .. node, life)
end
`;

const script = (text: string) => new Script(COMMON + text);

/**
 * Arguments: record, TTL, settle time, 1 on first registration, and the last origin and version the node has seen.
 * Returns the node's unacknowledged lost names, or REPLACED if its server was restarted elsewhere.
 *
 * Redis may restart from older data, such as a replica or a snapshot, which would bring back removed names and former
 * holders. In that case the directory is cleared and every node rewrites its entry.
 */
export const REGISTER = script(`
local record, life, settle, first, seen_origin, seen_version = ARGV[4], ARGV[5], ARGV[6], ARGV[7], ARGV[8], tonumber(ARGV[9])
if redis.call('GET', origin) == seen_origin and latest() < seen_version then
  for _, node in ipairs(redis.call('SMEMBERS', nodes)) do
    redis.call('DEL', prefix .. 'node:' .. node, prefix .. 'lost:' .. node)
  end
  redis.call('DEL', nodes, versions)
end
local known = redis.call('HGET', own, 'fence')
if first == '1' then
  redis.call('DEL', own, lost)
  count_change(life)
elseif known and string.match(known, '^[^/]*') ~= string.match(fence, '^[^/]*') then
  return 'REPLACED'
end
if redis.call('EXISTS', nodes) == 0 then
  redis.call('SET', settling, '1', 'PX', settle)
  redis.call('SET', origin, fence)
end
redis.call('HSET', own, 'fence', fence, 'record', record)
redis.call('PEXPIRE', own, life)
redis.call('SADD', nodes, id)
for _, key in ipairs({ nodes, origin, versions }) do redis.call('PEXPIRE', key, life) end
return redis.call('LRANGE', lost, 0, -1)
`);

/**
 * Arguments: record, TTL, number of lost names to acknowledge. Returns the records of all live nodes, the lost names,
 * the origin and the version. Works when Redis is out of memory, because only changes are written.
 *
 * Keys expire by Redis's wall clock, so setting it back would prolong the keys of dead nodes. Each renewal therefore
 * caps them at one TTL. Redis 6 lacks the LT option and leaves them as they are.
 */
export const RENEW = script(`
local record, life, known = ARGV[4], ARGV[5], tonumber(ARGV[6])
if not is_current() then return 'STALE' end
if redis.call('HGET', own, 'record') ~= record then redis.pcall('HSET', own, 'record', record) end
redis.call('PEXPIRE', own, life)
if known > 0 then redis.call('LTRIM', lost, known, -1) end
for _, key in ipairs({ nodes, lost, origin, versions }) do redis.call('PEXPIRE', key, life) end
redis.pcall('PEXPIRE', settling, life, 'LT')
local records = {}
for _, node in ipairs(redis.call('SMEMBERS', nodes)) do
  redis.pcall('PEXPIRE', prefix .. 'node:' .. node, life, 'LT')
  local found = redis.call('HGET', prefix .. 'node:' .. node, 'record')
  if found then records[#records + 1] = found else redis.call('SREM', nodes, node) end
end
return { records, redis.call('LRANGE', lost, 0, -1), redis.call('GET', origin) or '', latest() }
`);

/** Removes this node's entry from the directory, instead of leaving it to expire. */
export const LEAVE = script(`
if not is_current() then return 'STALE' end
redis.call('DEL', own, lost)
redis.call('SREM', nodes, id)
if redis.call('EXISTS', nodes) == 0 then redis.call('DEL', versions, settling, origin) end
return 'OK'
`);

/** Arguments: name, ref, TTL, 1 to replace. Returns the name's new version or, if it is taken, its node and ref. */
export const PUBLISH = script(`
local name, ref, life, replace = ARGV[4], ARGV[5], ARGV[6], ARGV[7]
if not is_current() then return 'STALE' end
if redis.call('EXISTS', settling) == 1 then return 'SETTLING' end
local holder, version, taken = holder_of(living(), name)
if holder == id and taken == ref then return version end
if holder and replace ~= '1' then return { holder, taken } end
if holder and holder ~= id then take_from(holder, name, version, life) end
version = redis.call('INCR', versions)
redis.call('PEXPIRE', versions, life)
redis.call('HSET', own, name, version .. ' ' .. ref)
redis.call('PUBLISH', prefix .. 'published', name)
return version
`);

/**
 * Republishes a node's names. Arguments: TTL, then name, version and ref for each. A name that another node took while
 * this one counted as dead stays with that node, except while settling, when the higher version wins. Returns the names
 * held by others, in the format of `lost`.
 */
export const RESTORE = script(`
if not is_current() then return 'STALE' end
local life, ids, is_settling, refused = ARGV[4], living(), redis.call('EXISTS', settling) == 1, {}
local highest = latest()
for i = 5, #ARGV, 3 do
  local name, version, ref = ARGV[i], tonumber(ARGV[i + 1]), ARGV[i + 2]
  local holder, other = holder_of(ids, name)
  if version > highest then
    highest = version
    redis.call('SET', versions, version, 'PX', life)
  end
  if holder and holder ~= id and not (is_settling and version > other) then
    refused[#refused + 1] = version .. ' ' .. name
  else
    if holder and holder ~= id then take_from(holder, name, other, life) end
    redis.call('HSET', own, name, version .. ' ' .. ref)
    redis.call('PUBLISH', prefix .. 'published', name)
  end
end
return refused
`);

/** Looks up a name, the only argument. Returns its ref in a list, or nil if no live node has published it. */
export const LOOK_UP = script(`
if not is_current() then return 'STALE' end
local holder, _, ref = holder_of(living(), ARGV[4])
if holder then return { ref } end
if redis.call('EXISTS', settling) == 1 then return 'SETTLING' end
return false
`);

/** Adds fields to the node's hash. The arguments are the field names. */
export const ADD = script(`
if not is_current() then return 'STALE' end
for i = 4, #ARGV do redis.call('HSET', own, ARGV[i], '1') end
return 'OK'
`);

/** Deletes fields from the node's hash. Arguments: TTL, then the field names. Returns the new change counter. */
export const REMOVE = script(`
if not is_current() then return 'STALE' end
for i = 5, #ARGV do redis.call('HDEL', own, ARGV[i]) end
return count_change(ARGV[4])
`);

/** Returns the records of the live nodes that hold a copy of an object. The only argument is the object id. */
export const HOLDERS = script(`
if not is_current() then return 'STALE' end
local records = {}
for _, node in ipairs(living()) do
  local key = prefix .. 'node:' .. node
  if redis.call('HEXISTS', key, 'copy:' .. ARGV[4]) == 1 then records[#records + 1] = redis.call('HGET', key, 'record') end
end
return records
`);

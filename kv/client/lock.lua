#!lua flags=allow-oom
-- What a lock is, changed by one of its users. The lock is JSON in the key:
--   token   of the last holder; it grows with every one, and is negated by a restore
--   holder  who has the lock, until the time ends
--   lease   the holder again, and the length of its lease; earlier programs leave it outdated
--   free    since when nobody has it
--   queue   who wait, in order; each must ask again before its own time ends
-- All times are in ms. ARGV: what is asked for, who asks, the lock's time to live.
-- It returns the holder's token, or 0; in how many ms to ask again; who holds the lock.
local key, action, id, ttl = KEYS[1], ARGV[1], ARGV[2], tonumber(ARGV[3])
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local text = redis.call('GET', key)
local lock = text and cjson.decode(text) or {token = 0, free = 0}
-- The group's time may jump forward. The deadline of a key allows for that, so a lease borrows one. The last SET removes it.
redis.call('SET', key, text or cjson.encode(lock), 'PX', ttl)
local ends = math.max(now + ttl, redis.call('PEXPIRETIME', key))
local patience = 500 -- how long one who is first may leave a free lock to itself

if lock.lease and lock.lease.of == lock.holder then -- it may have allowed for a jump that is no longer possible
  lock.ends = math.min(lock.ends, ends - ttl + lock.lease.ttl)
end
if lock.holder and lock.ends <= now then
  lock.holder, lock.free, lock.ends = nil, lock.ends, nil
end
local queue, place = {}, nil
for _, w in ipairs(lock.queue or {}) do
  if w.id == id then
    w.ends = ends
  end
  if w.ends > now and not (w.id == id and action == 'release') then
    queue[#queue + 1] = w
    place = w.id == id and #queue or place
  end
end

local token, again = 0, 0
if action == 'release' then
  if lock.holder == id then
    lock.holder, lock.free, lock.ends = nil, now, nil
  end
  if not lock.holder and queue[1] then
    redis.pcall('PUBLISH', key, queue[1].id)
  end
elseif lock.holder == id then
  lock.ends, token = ends, lock.token
elseif action ~= 'renew' then
  place = place or #queue + 1
  local turn = place == 1 and 0 or lock.free + (place - 1) * patience
  if not lock.holder and now >= turn then
    table.remove(queue, place)
    lock.token = math.max(math.abs(lock.token) + 1, now) -- a restore or a flush sets the key back, but not the time
    lock.holder, lock.ends, token = id, ends, lock.token
  elseif action == 'wait' then
    queue[place] = queue[place] or {id = id, ends = ends}
    again = math.floor(ttl / 4)
    if not lock.holder then
      again = math.min(again, turn - now)
    elseif place == 1 then
      again = math.min(again, lock.ends - now)
    end
  end
end

if token ~= 0 then
  lock.lease = {of = id, ttl = ttl}
elseif not lock.holder then
  lock.lease = nil
end
lock.queue = queue[1] and queue or nil
redis.call('SET', key, cjson.encode(lock))
return {token, again, lock.holder or ''}

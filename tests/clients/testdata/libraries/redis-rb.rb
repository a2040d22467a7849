require 'redis'

WRITTEN = {}
RELEASE = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0"

# Does what an application does about errors: it tries again with the same client.
# redis-rb 4 does not wrap the reset that it gets if a node dies while it connects.
def again(what)
  deadline = Process.clock_gettime(Process::CLOCK_MONOTONIC) + 30
  begin
    yield
  rescue Redis::BaseError, Errno::ECONNRESET => e
    raise "#{what}: #{e.message}" if Process.clock_gettime(Process::CLOCK_MONOTONIC) > deadline

    sleep 0.02
    retry
  end
end

def same(what, got, want)
  return if got == want

  puts "#{what}: #{got.inspect} instead of #{want.inspect}"
  exit 1
end

def round(redis, key)
  again('SET') { redis.set(key, 'x', ex: 600) }
  WRITTEN[key] = 'x'
  same('a TTL of up to 600', again('TTL') { redis.ttl(key) }.between?(1, 600), true)

  a = "{#{key}}a"
  b = "{#{key}}b"
  again('MULTI') do
    redis.multi do |tx|
      tx.set(a, 'a')
      tx.set(b, 'b')
    end
  end
  WRITTEN.update(a => 'a', b => 'b')
  same('MGET', again('MGET') { redis.mget(a, b) }, %w[a b])

  # A pipeline has the keys of one node.
  keys = (0...20).map { |i| "{#{key}}#{i}" }
  again('pipeline') { redis.pipelined { |p| keys.each { |k| p.set(k, k) } } }
  keys.each { |k| WRITTEN[k] = k }

  lock = "#{key}:lock"
  again('lock') { redis.set(lock, 'me', nx: true, px: 60_000) }
  same('the lock is held', again('GET') { redis.get(lock) }, 'me')
  again('release') { redis.eval(RELEASE, [lock], ['me']) }
  same('the lock is free', again('GET') { redis.get(lock) }, nil)
end

$stdout.sync = true
redis = Redis.new(cluster: ARGV.map { |addr| "redis://#{addr}" })
$stdin.each_line.with_index do |_, n|
  round(redis, "redis-rb:#{n}")
  puts 'done'
end
WRITTEN.each { |key, value| same(key, again('GET') { redis.get(key) }, value) }
same('keys that SCAN misses', WRITTEN.keys - again('SCAN') { redis.scan_each(match: '*redis-rb:*', count: 100).to_a }, [])

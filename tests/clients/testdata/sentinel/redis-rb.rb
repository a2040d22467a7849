# Adds numbers to a set through the Sentinels in the arguments, and prints those that are acknowledged.
require 'redis'

$stdout.sync = true
sentinels = ARGV.map { |addr| addr.split(':') }.map { |host, port| { host: host, port: port.to_i } }
client = Redis.new(url: 'redis://mymaster', sentinels: sentinels)
1.step do |n|
  begin
    client.sadd('redis-rb', [n])
    puts n
  rescue Redis::BaseError, SystemCallError
    # the write may or may not have happened
  end
  sleep 0.05
end

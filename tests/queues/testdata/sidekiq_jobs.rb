require 'sidekiq'

$stdout.sync = true
Redis.silence_deprecations = true
role, port, db = ARGV.shift(3)
redis = { url: "redis://127.0.0.1:#{port}/#{db}" }

class Job
  include Sidekiq::Worker

  def perform(n) = $stdout.write("done #{n}\n")
end

if role == 'produce'
  Sidekiq.configure_client { |config| config.redis = redis }
  $stdin.each_line do |line|
    n, seconds = line.split
    seconds == '0' ? Job.perform_async(n) : Job.perform_in(seconds.to_i, n)
    puts "pushed #{n}"
  rescue Redis::BaseError => e
    puts "failed #{n} #{e.message}"
  end
else
  require 'sidekiq/cli' # what the command sidekiq does
  Sidekiq.configure_server do |config|
    config.redis = redis
    config.options[:poll_interval_average] = 1
    config.logger = Sidekiq::Logger.new($stderr, level: :warn)
  end
  File.write('nothing.rb', '')
  Sidekiq::CLI.instance.parse(%w[--concurrency 5 --require ./nothing.rb])
  Sidekiq::CLI.instance.run
end

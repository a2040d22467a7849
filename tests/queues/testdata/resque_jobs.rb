require 'resque'

$stdout.sync = true
role, port, db = ARGV
Resque.redis = "redis://127.0.0.1:#{port}/#{db}"

class Job
  @queue = :jobs

  def self.perform(n) = $stdout.write("done #{n}\n")
end

if role == 'produce'
  $stdin.each_line do |line|
    n, = line.split # Resque has no delayed jobs
    Resque.enqueue(Job, n)
    puts "pushed #{n}"
  rescue Redis::BaseError => e
    puts "failed #{n} #{e.message}"
  end
else
  Resque.logger = Logger.new($stderr, level: :warn)
  worker = Resque::Worker.new('jobs') # what rake resque:work does
  worker.prepare
  worker.work(0.2)
end

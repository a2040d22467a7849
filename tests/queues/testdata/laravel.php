<?php
foreach (['Queue', 'Redis', 'Events'] as $component) {
    require "Illuminate/$component/autoload.php";
}

use Illuminate\Contracts\Debug\ExceptionHandler;
use Illuminate\Events\Dispatcher;
use Illuminate\Queue\{Capsule\Manager, Worker, WorkerOptions};
use Illuminate\Redis\RedisManager;

class Job
{
    public function fire($job, $n)
    {
        echo "done $n\n";
        $job->delete();
    }
}

class Complaints implements ExceptionHandler
{
    public function report(Throwable $e) { fwrite(STDERR, $e->getMessage() . "\n"); }
    public function shouldReport(Throwable $e) { return true; }
    public function render($request, Throwable $e) {}
    public function renderForConsole($output, Throwable $e) {}
}

// It stays in database 0: phpredis 5.3 goes there after a broken connection, whichever was selected.
[, $role, $port] = $argv;
$queues = new Manager;
$app = $queues->getContainer();
$app->instance('redis', new RedisManager($app, 'phpredis', ['default' => ['host' => '127.0.0.1', 'port' => (int) $port, 'database' => 0]]));
$app->instance('events', $events = new Dispatcher($app));
$app->instance(Illuminate\Contracts\Events\Dispatcher::class, $events);
$queues->addConnection(['driver' => 'redis', 'connection' => 'default', 'queue' => 'jobs', 'retry_after' => 5]);

if ($role === 'produce') {
    while ($line = fgets(STDIN)) {
        [$n, $seconds] = explode(' ', trim($line));
        try {
            $queue = $queues->getConnection();
            $seconds ? $queue->later((int) $seconds, 'Job', $n) : $queue->push('Job', $n);
            echo "pushed $n\n";
        } catch (RedisException $e) {
            echo "failed $n {$e->getMessage()}\n";
        }
    }
} else {
    // What artisan queue:work --tries=0 --sleep=1 does.
    $options = new WorkerOptions;
    [$options->maxTries, $options->sleep] = [0, 1];
    exit((new Worker($queues->getQueueManager(), $events, new Complaints, fn () => false))->daemon('default', 'jobs', $options));
}

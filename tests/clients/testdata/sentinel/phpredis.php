<?php // Adds numbers to a set through the Sentinels in the arguments, and prints those that are acknowledged.

// phpredis leaves the search for the master to the program.
function connect(array $sentinels): Redis {
    foreach ($sentinels as $addr) {
        [$host, $port] = explode(':', $addr);
        try {
            $sentinel = version_compare(phpversion('redis'), '6', '<')
                ? new RedisSentinel($host, (int) $port) : new RedisSentinel(['host' => $host, 'port' => (int) $port]);
            if ($master = $sentinel->getMasterAddrByName('mymaster')) {
                $client = new Redis;
                $client->connect($master[0], (int) $master[1]);
                return $client;
            }
        } catch (RedisException $e) {
            // the next one may know
        }
    }
    throw new RedisException('no Sentinel names a master');
}

for ($n = 1, $client = null; ; $n++, usleep(50000)) {
    try {
        $client ??= connect(array_slice($argv, 1));
        if ($client->sAdd('phpredis', $n) === false) {
            throw new RedisException($client->getLastError() ?? 'no reply');
        }
        echo $n, "\n";
    } catch (RedisException $e) {
        $client = null; // the write may or may not have happened
    }
}

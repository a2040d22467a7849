# Adds numbers to a set through the Sentinels in the arguments, and prints those that are acknowledged.
import itertools
import sys
import time

import redis

sentinels = [(host, int(port)) for host, port in (addr.split(":") for addr in sys.argv[1:])]
client = redis.Sentinel(sentinels).master_for("mymaster")
for n in itertools.count(1):
    try:
        client.sadd("redis-py", n)
        print(n, flush=True)
    except redis.RedisError:
        pass
    time.sleep(0.05)

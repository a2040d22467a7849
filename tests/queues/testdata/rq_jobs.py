import os
import sys
from datetime import timedelta

import rq.worker
from redis import Redis, RedisError
from rq import Queue, Worker


def job(n):
    os.write(1, f"done {n}\n".encode())


if __name__ == "__main__":
    role, port, db = sys.argv[1:]
    queue = Queue(connection=Redis(port=int(port), db=int(db), host="127.0.0.1"))
    if role == "produce":
        for line in sys.stdin:
            n, seconds = line.split()
            try:
                if seconds == "0":
                    queue.enqueue("rq_jobs.job", n)
                else:
                    queue.enqueue_in(timedelta(seconds=int(seconds)), "rq_jobs.job", n)
                print("pushed", n, flush=True)
            except RedisError as e:
                print("failed", n, repr(e), flush=True)
    else:
        rq.worker.DEFAULT_MAINTENANCE_TASK_INTERVAL = 5  # seconds: it starts a scheduler that has died again
        Worker([queue], connection=queue.connection).work(with_scheduler=True, logging_level="WARNING")

import os
import sys

from celery import Celery

role, port, db = sys.argv[1:]
app = Celery("jobs", broker=f"redis://127.0.0.1:{port}/{db}")
if not os.environ.get("DEFAULT_SETTINGS"):
    app.conf.update(
        task_acks_late=True,
        broker_transport_options={"visibility_timeout": 30},
        broker_connection_max_retries=None,
        broker_channel_error_retry=True,  # from Celery 5.3 on; otherwise -UNCERTAIN ends the worker
    )


@app.task(name="job")
def job(n):
    os.write(1, f"done {n}\n".encode())


if role == "produce":
    for line in sys.stdin:
        n, seconds = line.split()
        try:
            job.apply_async([n], countdown=int(seconds) or None)
            print("pushed", n, flush=True)
        except Exception as e:
            print("failed", n, repr(e), flush=True)
else:
    app.worker_main(["worker", "--concurrency=2", "--loglevel=warning", "--without-mingle", "--without-gossip"])

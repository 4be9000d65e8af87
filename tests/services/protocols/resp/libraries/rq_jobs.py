# SPDX-License-Identifier: Apache-2.0
"""rq_jobs.py send|work: a producer and a worker for RQ."""
import datetime
import os
import sys

import redis
import rq

import job_files

queue = rq.Queue(connection=redis.Redis.from_url(os.environ["REDIS_URL"]))


def send(number, is_delayed):
    if is_delayed:
        queue.enqueue_in(datetime.timedelta(seconds=1), job_files.work, number, retry=rq.Retry(5))
    else:
        queue.enqueue(job_files.work, number, retry=rq.Retry(5))


if sys.argv[1] == "send":
    job_files.produce(send, redis.RedisError)
else:
    rq.Worker([queue], connection=queue.connection).work(with_scheduler=True, logging_level="ERROR")

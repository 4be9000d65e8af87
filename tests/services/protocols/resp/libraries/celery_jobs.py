# SPDX-License-Identifier: Apache-2.0
"""A Celery application, with sdb as its broker and its result store."""
import os

import celery
import kombu.exceptions
import redis

import job_files

URL = os.environ["REDIS_URL"]
app = celery.Celery("celery_jobs", broker=URL, backend=URL)
app.conf.update(task_acks_late=True, broker_transport_options={"visibility_timeout": 3})


@app.task(name="work", autoretry_for=(ValueError,), default_retry_delay=0.2)
def work(number):
    return job_files.work(number)


if __name__ == "__main__":
    job_files.produce(lambda number, is_delayed: work.apply_async([number], countdown=is_delayed),
                      (kombu.exceptions.OperationalError, redis.RedisError))
    assert work.delay(1).get(timeout=120) == 1

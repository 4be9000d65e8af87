# SPDX-License-Identifier: Apache-2.0
"""Runs a library's producer and worker (libraries/) while the server or the leader is killed.

usage: resp_libraries.py SDB LIBRARY-kill|LIBRARY-failover; it runs in an empty folder.

A producer appends the number of each job to `sent` once the library has accepted it, and a worker
appends it to `done`. Of the jobs, every fifth is delayed and every seventh fails once.

Celery, RQ and Sidekiq pop a job before they record that they have it, so with any server they lose
one whose reply is in flight. Their workers therefore wait inside job 8 while the fault happens.
"""
import contextlib
import os
import pathlib
import signal
import subprocess
import sys
import time

from cluster_harness import Cluster, free_address, wait_for

HERE = pathlib.Path(__file__).parent / "libraries"
JOBS = 60
PYTHON = [sys.executable, "-B"]
PROGRAMS = {
    "celery": [PYTHON + [HERE / "celery_jobs.py"],
               PYTHON + ["-m", "celery", "-A", "celery_jobs", "worker", "-P", "solo"]],
    "rq": [PYTHON + [HERE / "rq_jobs.py", "send"], PYTHON + [HERE / "rq_jobs.py", "work"]],
    "sidekiq": [["ruby", HERE / "sidekiq_jobs.rb"],
                ["sidekiq", "-r", HERE / "sidekiq_jobs.rb", "-c", "1"]],
    "bullmq": [["node", HERE / "bullmq_jobs.js", "send"], ["node", HERE / "bullmq_jobs.js"]],
    "locks": [["node", HERE / "locks.js"]],
}


def numbers_in(name):
    return set(pathlib.Path(name).read_text().split()) if os.path.exists(name) else set()


@contextlib.contextmanager
def single_server():
    """Yields the address, and a function that kills and restarts the server."""
    address, running = free_address(), []

    def restart():
        for process in running:
            process.kill()
            process.wait()
        running[:] = [subprocess.Popen([sys.argv[1], "serve", "test.sdb", "--no-auth", "--listen",
                                        "127.0.0.1:0", "--resp", address], stdout=subprocess.PIPE)]
        assert running[0].stdout.readline()

    restart()
    try:
        yield address, restart
    finally:
        running[0].kill()
        running[0].wait()


@contextlib.contextmanager
def cluster_follower():
    """Yields a follower's address, and a function that kills the leader."""
    with Cluster(sys.argv[1], ("--no-auth",)) as cluster:
        leader, follower, _ = cluster.roles()

        def fail_over():
            leader.stop()
            cluster.leader()

        yield follower.resp, fail_over


def main(library, fault):
    with (single_server if fault == "kill" else cluster_follower)() as (address, cause_fault):
        environment = dict(os.environ, REDIS_URL=f"redis://{address}/0", PYTHONPATH=str(HERE),
                           JOBS=str(JOBS), C_FORCE_ROOT="1")

        def start(command):
            return subprocess.Popen(command, env=environment, start_new_session=True)

        def is_finished():
            # Like a service manager, restart a worker that has given up on its connection.
            processes[1:] = [p if p.poll() is None else start(p.args) for p in processes[1:]]
            assert processes[0].poll() in (None, 0)
            time.sleep(0.1)
            return processes[0].poll() == 0 and numbers_in("sent") <= numbers_in("done")

        processes = [start(command) for command in PROGRAMS[library]]
        try:
            if library in ("celery", "rq", "sidekiq"):
                wait_for(lambda: os.path.exists("waiting"), "job 8")
            wait_for(lambda: len(numbers_in("done")) >= 5, "the first jobs")
            cause_fault()
            pathlib.Path("after-fault").touch()
            wait_for(is_finished, "all accepted jobs", 250)  # Celery redelivers every 100 s
            assert len(numbers_in("sent")) == JOBS
        finally:
            print("not done:", numbers_in("sent") - numbers_in("done"))
            for process in processes:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
                process.wait()


main(*sys.argv[2].split("-"))

# SPDX-License-Identifier: Apache-2.0
"""The producer and the job that resp_libraries.py expects, for the libraries in Python."""
import os
import time


def record(name, number):
    with open(name, "a") as file:
        print(number, file=file)


def work(number):
    while number == 8 and not os.path.exists("after-fault"):
        record("waiting", number)
        time.sleep(0.05)
    if number % 7 == 0 and not os.path.exists(f"failed-{number}"):
        record(f"failed-{number}", number)
        raise ValueError("the first attempt fails")
    record("done", number)
    return number


def produce(send, errors):
    """Sends half of the jobs before the fault is over, and repeats one that was not accepted."""
    total = int(os.environ["JOBS"])
    for number in range(1, total + 1):
        while number > total // 2 and not os.path.exists("after-fault"):
            time.sleep(0.05)
        while True:
            try:
                send(number, number % 5 == 0)
                break
            except errors:
                time.sleep(0.1)
        record("sent", number)

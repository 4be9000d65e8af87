# SPDX-License-Identifier: Apache-2.0
"""Times a durable message to all members of a group.

usage: chat_bench.py SDB CHAT_LOAD MEMBERS MESSAGES
"""
import math
import os
import resource
import subprocess
import sys
import tempfile

from chat_user import CHAT, metric, register
from sdb_server import serve


def counters(server):
    """Returns the CPU milliseconds of the server and of the load generator, and the frames sent."""
    with open(f"/proc/{server.process.pid}/stat") as file:
        ticks = sum(map(int, file.read().rpartition(")")[2].split()[11:13]))
    return (1000 * ticks / os.sysconf("SC_CLK_TCK"),
            1000 * sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]),
            metric(server, "sdb_chat_frames_total"))


def measure(server, load, members, messages):
    users = register(server.address, *(f"user{i}" for i in range(int(members))))
    users[0].create_group(*users)
    print(f"| {messages} messages to {members} members, 25 a second | median ms | 99th percentile "
          "| max | server CPU ms a message | client CPU ms | frames a message |\n" + "|---" * 7,
          end="|\n")
    for receipts, name in enumerate(["without receipts", "all members send read receipts"]):
        before = counters(server)
        output = subprocess.check_output(
            [load, server.address.split(":")[1], messages, str(receipts)],
            input="\n".join(user.token for user in users), text=True)
        times = sorted(map(float, output.split()))
        figures = [times[math.ceil(len(times) * rank) - 1] for rank in (0.5, 0.99, 1)]
        figures += [(end - start) / len(times) for start, end in zip(before, counters(server))]
        print(f"| {name} |", *(f"{figure:.1f} |" for figure in figures), flush=True)


def main():
    file_limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (file_limit, file_limit))
    with tempfile.TemporaryDirectory(prefix="chat-bench.", dir=os.getcwd()) as folder:
        os.chdir(folder)
        # The load generator does not answer pings.
        with serve(sys.argv[1], *CHAT, "--set", "ws.heartbeat=1h") as server:
            measure(server, *sys.argv[2:])


main()

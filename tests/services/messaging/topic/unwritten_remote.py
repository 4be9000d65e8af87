# SPDX-License-Identifier: Apache-2.0
"""Commands give a server's messages back if they cannot print them.

usage: unwritten_remote.py SDB topics|queues
"""
import os
import subprocess
import sys

from cluster_harness import Cluster, Node


def start(node: Node, words: str, stdout: int, *more: str) -> "subprocess.Popen[bytes]":
    """Start a command, with the server's address in place of the word URL."""
    arguments = [node.url if word == "URL" else word for word in words.split()]
    return subprocess.Popen([sys.argv[1], *arguments, *more], stdout=stdout, stderr=subprocess.PIPE,
                            env={**os.environ, "SDB_TOKEN": node.cluster.token})


def fail_to_print(node: Node, words: str) -> None:
    reader, writer = os.pipe()
    os.close(reader)
    for output in [writer] + ([os.open("/dev/full", os.O_WRONLY)] * os.path.exists("/dev/full")):
        command = start(node, words, output)
        errors = command.communicate()[1]
        os.close(output)
        assert command.returncode != 0 and b"given back" not in errors, errors


def check_topic(node: Node) -> None:
    consume = "SELECT value FROM topic_consume('t', 'g')"
    node.sql("SELECT topic_create('t');"
             "SELECT topic_publish('t', char(value)) FROM generate_series(97, 99)")
    fail_to_print(node, "topic consume URL t g")
    export = start(node, "export URL out.csv --query", subprocess.DEVNULL, consume)
    errors = export.communicate()[1]
    assert export.returncode != 0 and b"insert them into a table" in errors, errors
    assert node.sql(consume) == [["a"], ["b"], ["c"]]


def check_later_commit(node: Node) -> None:
    """The second row exceeds the pipe, so the command waits while another consumer goes on."""
    node.sql("SELECT topic_create('u'); SELECT topic_publish('u', 'a');"
             "SELECT topic_publish('u', hex(zeroblob(200000)));"
             "SELECT topic_publish('u', 'c') FROM generate_series(1, 3)")
    command = start(node, "topic consume URL u g --limit 3", subprocess.PIPE)
    assert command.stdout and command.stdout.readline().startswith(b"0\t0\t")
    assert node.sql("SELECT \"offset\" FROM topic_consume('u', 'g', 1)") == [[3]]
    command.stdout.close()
    assert command.wait() != 0
    assert node.sql("SELECT \"offset\" FROM topic_consume('u', 'g')") == [[1], [2], [4]]


def check_queue(node: Node, name: str, options: str) -> None:
    node.sql(f"SELECT queue_create('{name}', '{options}'); SELECT queue_send('{name}', x'ff00');"
             f"SELECT queue_send('{name}', 'a', '{{\"priority\": 7, \"ttl_ms\": 9000000}}')")
    fail_to_print(node, f"queue receive URL {name} --limit 9")
    assert node.sql("SELECT hex(body), attempts, priority, expires_ms - sent_ms FROM "
                    f"queue_receive('{name}', 9)") == [["61", 1, 7, 9000000], ["FF00", 1, 0, None]]


with Cluster(sys.argv[1], size=1) as cluster:
    server = cluster.leader()
    if sys.argv[2] == "topics":
        check_topic(server)
        check_later_commit(server)
    else:
        check_queue(server, "leased", '{"max_attempts": 1}')
        check_queue(server, "once", '{"at_most_once": true}')

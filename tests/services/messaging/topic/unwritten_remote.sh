#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# unwritten_remote.sh: the messages that a command cannot print go back to their server.
. "${srcdir:-.}/tests/lib/tap.sh"

script=tests/services/messaging/topic/unwritten_remote.py
python_check "a full device, a closed pipe and an export lose no message of a topic" $script topics
python_check "nor one of a queue" $script queues
done_testing

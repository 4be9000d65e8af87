#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# keeps_data.sh: ordinary commands beside a server neither lose nor replace data.
. "${srcdir:-.}/tests/lib/tap.sh"

script=tests/services/server/keeps_data.py
python_check "a copy opens after a checkpoint, until the next commit" $script file_copy
python_check "creating something again without options changes nothing" $script create_again
python_check "SQL that a client stored cannot use files in the shell" $script stored_sql
python_check "servers that start together agree on the S3 master key" $script shared_key
python_check "an export keeps a file that appears meanwhile" $script export_race
done_testing

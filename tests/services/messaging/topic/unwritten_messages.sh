#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# unwritten_messages.sh: the messages that the shell or a command cannot print stay in their topic.
. "${srcdir:-.}/tests/lib/tap.sh"

consume="SELECT value FROM topic_consume('t', 'g')"
left="SELECT group_concat(value, '') FROM topic_poll('t', 'g')"
"$sdb" t.sdb "SELECT topic_create('t');
    SELECT topic_publish('t', char(value)) FROM generate_series(97, 99)" >/dev/null

if [ -w /dev/full ]; then
    for mode in list json box; do
        "$sdb" t.sdb ".mode $mode" "$consume" >/dev/full 2>/dev/null
        is "$?:$("$sdb" t.sdb "$left")" 1:abc "a full device takes no message in $mode mode"
    done
    "$sdb" topic consume t.sdb t g >/dev/full 2>/dev/null
    is "$?:$("$sdb" t.sdb "$left")" 1:abc "nor from the command"
fi

run "$sdb" export t.sdb --query "$consume" out.csv
like "$status:$err:$("$sdb" t.sdb "$left")" "2:*insert them into a table*:abc" \
    "an export is refused"
run "$sdb" t.sdb ".mode table" "$consume"
like "$status:$out" "0:*| a     |*| c     |*+-------+" "a table that can be written is whole"
is "$("$sdb" t.sdb "$left")" "" "and its messages are committed"

# The rows exceed the capacity of a pipe, so that a write fails after its reader has gone.
"$sdb" t.sdb "SELECT topic_publish('t', hex(zeroblob(50000))) FROM generate_series(1, 30)" \
    >/dev/null
"$sdb" t.sdb "$consume" | head -n 1 >/dev/null
ok "a closed pipe stops the query" \
    test "$("$sdb" t.sdb "SELECT lag FROM topic_groups('t')")" -ge 15
done_testing

#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# transcript.sh: the block "```console" of docs/sql.md is what a terminal shows.
#
# It begins with `$ cat FILE`, whose lines make that file, and goes on with `$ sdb FILE`. What
# stands behind a prompt is typed once that prompt has come. … stands for anything within a line.
. "${srcdir:-.}/tests/lib/tap.sh"

need_terminal
TERM=dumb # no colors or redrawing; tests/cli/screen.sh covers those
prompt='^(sdb[*]?|[.][.][.])> '

awk '/^```/ { inside = $0 == "```console"; next }
    !inside { next }
    /^[$] cat / { to = $3; next }
    /^[$] sdb / { print $3 >"file"; to = "promised"; next }
    { print >to }' "$top/docs/sql.md"
sed -En "s/$prompt//p" promised >keys
ok "there is something to type" test "$(wc -l <keys)" -gt 10

# await COUNT PATTERN: so many lines have come. If they never do, the comparison says so.
await()
{
    waited=0
    until [ "$(grep -Ec "$2" shown)" -ge "$1" ] || [ "$waited" -gt 600 ]; do
        sleep 0.1
        waited=$((waited + 1))
    done
    [ "$waited" -le 600 ]
}

: >shown
{
    count=1
    while IFS= read -r line && await "$count" "$prompt"; do
        printf '%s\n' "$line"
        count=$((count + 1))
    done <keys
    # Ending now would hang the terminal up while the program may still write to it.
    await 1 '^left with'
} | {
    script -qec "exec '$sdb' $(cat file)" /dev/null
    echo "left with $?"
} >>shown 2>&1

# A line that arrives between the prompt and the switch to raw mode is echoed twice.
tr -d '\r' <shown | awk -v prompt="$prompt" '
    typed == "" || $0 != typed { print }
    { typed = sub(prompt, "") ? $0 : "" }' >seen
echo "left with 0" >>promised
# As a pattern: nothing in it is special, but for the …; with as many lines, that hides none.
like "$(cat seen)" "$(sed 's/[][*?\\]/\\&/g; s/…/*/g' promised)" "the terminal shows the transcript"
is "$(wc -l <seen)" "$(wc -l <promised)" "and nothing else"
done_testing

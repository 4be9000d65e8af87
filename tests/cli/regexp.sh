#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# regexp.sh: REGEXP has the meaning of POSIX, and bounds the cost of patterns and of matches.
. "${srcdir:-.}/tests/lib/tap.sh"

# repeat TEXT COUNT: an SQL expression for COUNT copies of TEXT
repeat()
{
    printf "replace(hex(zeroblob(%d)), '00', '%s')" "$2" "$1"
}

# refused EXPRESSION REASON
refused()
{
    run "$sdb" :memory: "SELECT 'a' REGEXP ($1)"
    like "$status:$err" "1:*too complex*$2*" "refused ($2)"
}

# heavy EXPRESSION REASON: PCRE2 matches a pattern that is too complex for the C library.
has_pcre2=$(grep -c 'define HAVE_PCRE2' "$build/config.h")
heavy()
{
    [ "$has_pcre2" = 1 ] || { refused "$@"; return; }
    run "$sdb" :memory: "SELECT 'a' REGEXP ($1)"
    is "$status:$out" 0:1 "matched despite its $2"
}

refused "$(repeat '(' 20000) || 'a' || $(repeat ')' 20000)" "250 deep"
refused "$(repeat '([)]' 20000)" "250 deep"
refused "'((a{999}){999}){999}'" "100000 elements"
refused "'a{99999999999999999999}'" "100000 elements"
refused "'a' || $(repeat '+' 60)" "10000 operators"
refused "'a' || $(repeat '*' 50000)" "empty loops"
heavy "'^' || $(repeat '(a*)*' 30)" "empty loop"
heavy "$(repeat '(\b' 99) || 'a' || $(repeat ')' 99)" "anchors"
heavy "'(\\b' || $(repeat 'a?' 400) || '){8}'" "anchors"
refused "$(repeat 'a|' 50000)" "10000 operators"
heavy "'a{0,32767}'" "10000 operators"
heavy "$(repeat '\b' 100)" "anchors"
heavy "'(^|\$){99}'" "anchors"
heavy "'(a|){0,9}{0,9}+'" "500 ways"
heavy "'(|)(\\1\\1)*'" "back-reference"

run "$sdb" :memory: "SELECT 'aa' REGEXP '^.{1,5000}\$',
    'a.b' REGEXP '^([a-z0-9-]{1,63}\\.){1,125}[a-z]{1,63}\$'"
is "$out" "1|1" "long counted repeats are accepted"

run "$sdb" :memory: "SELECT 'a' REGEXP ($(repeat '(' 250) || 'a' || $(repeat ')' 250)),
    'b' REGEXP ($(repeat '^a$|' 300) || '^b$'), 'aab' REGEXP '^(a)\\1+b$', 'ä' REGEXP '^.$',
    '(' REGEXP '^[](]{1,255}$', '1.2.3.4' REGEXP '\\b([0-9]{1,3}\\.){3}[0-9]{1,3}\\b',
    'x' REGEXP '^a*$'"
is "$status:$out" "0:1|1|1|1|1|1|0" "ordinary patterns work, in UTF-8 whatever the locale"

# The expected values are those of the sqlite3 shell.
cat >escapes.sql <<'END'
SELECT 'a1' REGEXP 'a\d', 'ad' REGEXP 'a\d', 'é12' REGEXP '^\D\d{2}$', '1' REGEXP '\D',
    char(7, 12, 10, 13, 9, 11) REGEXP '^\a\f\n\r\t\v$', 'Aéé' REGEXP '^\x41\u00e9+$',
    'a' REGEXP '\x2e', '(*' REGEXP '\x28\x2A', '\d' REGEXP '^\\d$', '1' REGEXP '\\d';
END
run "$sdb" :memory: ".read escapes.sql"
is "$status:$out" "0:1|0|1|0|1|1|0|1|1|0" "SQLite's escapes work"
run "$sdb" :memory: "SELECT 'a1' REGEXP '[[.a.]]\\d', 'xy' REGEXP '\\xy', '\\1' REGEXP '[\\]\\d'"
is "$status:$out" "0:1|1|1" "and combine with POSIX syntax"

if [ "$has_pcre2" = 1 ]; then
    run "$sdb" :memory: "SELECT 'h' REGEXP '^\\h\$', '\\' REGEXP '[\\n]', char(10) REGEXP '^.\$',
        ('a' || char(10)) REGEXP 'a\$', 'aa' REGEXP '^a++a', 'é1' REGEXP '^\\<\\w[[:digit:]]\\>',
        'é' REGEXP '[[:upper:]]', 'aé' REGEXP 'a\\b', 'a)' REGEXP '^a{,2})'"
    is "$status:$out" "0:1|1|1|0|1|1|0|0|1" "POSIX syntax keeps its meaning where Perl's differs"
    long="printf('%.*c', 100000, 'a')"
    run "$sdb" :memory: "SELECT $long REGEXP '(a|aa)*b', ($long || 'cb') REGEXP '(a+)+b|cb'"
    is "$status:$out" "0:0|1" "a pattern that backtracks exponentially gets an answer"
    if [ "$(test_count 0 1)" = 1 ]; then
        run "$sdb" :memory: "SELECT ($long || 'cb') REGEXP '(a|aa)*\\1b'"
        like "$status:$err" "1:*limit of 50000000 backtracking steps*" "back-references are limited"
    fi
else
    skip "built without PCRE2"
fi

# Random patterns: each gives a result or an error, never a signal.
seed=${SEED:-1}
echo "# SEED=$seed"
awk -v seed="$seed" -v count="${PATTERNS:-500}" 'BEGIN {
    srand(seed)
    n = split("( ( ) ) () (a|) | * + ? {2} {0,9} {3,} { } [ ] [a-c] [[:alpha:]] ^ $ \\b \\1 \\ " \
        "a a b .", piece, " ")
    print ".bail off"
    for (i = 0; i < count; i++) {
        pattern = ""
        for (k = int(rand() * 12); k >= 0; k--) pattern = pattern piece[int(rand() * n) + 1]
        printf "SELECT \047aab a\047 REGEXP \047%s\047;\n", pattern
    }
    print ".print survived"
}' >random.sql
run timeout -s KILL 60 "$sdb" :memory: ".read random.sql"
like "$status:$out" "1:*survived" "random patterns"
done_testing

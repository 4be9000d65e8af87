#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# regexp.sh: REGEXP has the meaning of regexp_matches, and bounds the cost of patterns and matches.
. "${srcdir:-.}/tests/lib/tap.sh"

if ! grep -q 'define HAVE_PCRE2' "$build/config.h"; then
    run "$sdb" :memory: "SELECT 'a' REGEXP 'a'"
    like "$status:$err" "1:*without PCRE2*" "the error names the missing library"
    done_testing
fi

# repeat TEXT COUNT: an SQL expression for COUNT copies of TEXT
repeat()
{
    printf "replace(hex(zeroblob(%d)), '00', '%s')" "$2" "$1"
}

# refused EXPRESSION REASON
refused()
{
    run "$sdb" :memory: "SELECT 'a' REGEXP ($1)"
    like "$status:$err" "1:*$2*" "refused ($2)"
}

refused "$(repeat '(' 101) || 'a' || $(repeat ')' 101)" "too deeply nested"
refused "'((a{999}){999}){999}'" "too large"
refused "'a{99999999999999999999}'" "number too big"
refused "$(repeat 'a|' 50000)" "at most 32768 bytes"
refused "'\\u00e9'" "does not support"

for pattern in "'^' || $(repeat '(a*)*' 30)" "$(repeat '(\b' 99) || 'a' || $(repeat ')' 99)" \
    "'a{0,32767}'" "$(repeat '\b' 100)" "'(^|\$){99}'" "'(|)(\\1\\1)*'"; do
    run "$sdb" :memory: "SELECT 'a' REGEXP ($pattern)"
    is "$status:$out" 0:1 "a complex pattern matches"
done

cat >patterns.sql <<'END'
SELECT 'aa' REGEXP '^.{1,5000}$', 'a.b' REGEXP '^([a-z0-9-]{1,63}\.){1,125}[a-z]{1,63}$',
    'aab' REGEXP '^(a)\1+b$', 'ä' REGEXP '^.$', '(' REGEXP '^[](]{1,255}$',
    '1.2.3.4' REGEXP '\b([0-9]{1,3}\.){3}[0-9]{1,3}\b', 'x' REGEXP '^a*$';
SELECT '5' REGEXP '^[\d]$', 'a-b' REGEXP '^[\w-]+$', 'É' REGEXP '(?i)^é$', 'ab' REGEXP 'a(?!b)',
    'É' REGEXP '^[[:upper:]]$', 'É' REGEXP '(*UCP)^[[:upper:]]$', 12 REGEXP 2,
    ('a' || char(0) || 'b') REGEXP 'b', x'ff61' REGEXP 'a', quote(NULL REGEXP 'a');
END
run "$sdb" :memory: ".read patterns.sql"
is "$status:$(echo "$out" | xargs)" "0:1|1|1|1|1|1|0 1|1|1|0|0|1|1|1|1|NULL" \
    "patterns have PCRE2's syntax, in UTF-8 whatever the locale"

cat >stored.sql <<'END'
CREATE TABLE t(s, is_code AS (s REGEXP '^\d+$'));
CREATE UNIQUE INDEX codes ON t(s) WHERE s REGEXP '^\d+$';
INSERT OR IGNORE INTO t VALUES ('12'), ('12'), ('a'), ('a');
SELECT count(*), sum(is_code) FROM t;
PRAGMA integrity_check;
END
run "$sdb" :memory: ".read stored.sql"
is "$status:$(echo "$out" | xargs)" "0:3|1 ok" "an index and a generated column can use REGEXP"

# The expected values are those of the sqlite3 shell.
cat >escapes.sql <<'END'
SELECT 'a1' REGEXP 'a\d', 'ad' REGEXP 'a\d', 'é12' REGEXP '^\D\d{2}$', '1' REGEXP '\D',
    char(7, 12, 10, 13, 9, 11) REGEXP '^\a\f\n\r\t\v$', 'Aéé' REGEXP '^\x41\xe9+$',
    'a' REGEXP '\x2e', '(*' REGEXP '\x28\x2A', '\d' REGEXP '^\\d$', '1' REGEXP '\\d',
    char(10) REGEXP '^.$', ('a' || char(10)) REGEXP 'a$', 'é' REGEXP '\w';
END
run "$sdb" :memory: ".read escapes.sql"
is "$status:$out" "0:1|0|1|0|1|1|0|1|1|0|1|0|0" "escapes and line breaks work as in SQLite"

long="printf('%.*c', 100000, 'a')"
run "$sdb" :memory: "SELECT $long REGEXP '(a|aa)*b', ($long || 'cb') REGEXP '(a+)+b|cb'"
is "$status:$out" "0:0|1" "a pattern that backtracks exponentially gets an answer"
run "$sdb" :memory: "SELECT (printf('%.*c', 99, 'a') || 'cb') REGEXP '(a|aa)*\\1b'"
like "$status:$err" "1:*more than 10000000 backtracking steps*" "back-references are limited"

# Random patterns: each gives the result of regexp_matches or an error, never a signal.
seed=${SEED:-1}
echo "# SEED=$seed"
awk -v seed="$seed" -v count="${PATTERNS:-500}" 'BEGIN {
    srand(seed)
    n = split("( ( ) ) () (a|) | * + ? {2} {0,9} {3,} { } [ ] [a-c] [[:alpha:]] ^ $ \\b \\1 \\ " \
        "[\\w] a a b .", piece, " ")
    print ".bail off"
    for (i = 0; i < count; i++) {
        pattern = ""
        for (k = int(rand() * 12); k >= 0; k--) pattern = pattern piece[int(rand() * n) + 1]
        printf "SELECT (s REGEXP p) = regexp_matches(s, p) "
        printf "FROM (SELECT \047aab a\047 AS s, \047%s\047 AS p);\n", pattern
    }
    print ".print survived"
}' >random.sql
run timeout -s KILL 60 "$sdb" :memory: ".read random.sql"
is "$status:$(echo "$out" | uniq | xargs)" "1:1 survived" "random patterns"
done_testing

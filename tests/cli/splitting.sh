#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# splitting.sh: the shell ends comments, strings and statements where SQLite's shell does.
. "${srcdir:-.}/tests/lib/tap.sh"

table='CREATE TABLE t(a); INSERT INTO t VALUES(1);'

# feed TEXT: runs TEXT (as printf %b reads it) from standard input, with a table t of one row.
feed()
{
    printf '%b' "$1" >script.sql
    run sh -c '"$0" -cmd "$1" :memory: <script.sql' "$sdb" "$table"
}

# prints TEXT OUTPUT NAME
prints()
{
    feed "$1"
    is "$status:$out:$err" "0:$(printf '%b' "$2"):" "$3"
}

count='SELECT count(*) FROM t'
prints "/*\nDELETE FROM t;\n*/\n$count;" 1 "a block comment hides its lines"
prints "  /* a\n.quit\nput k a b\n*/ $count;" 1 "also shell commands, and when it is indented"
prints "$count; /*\nDELETE FROM t;\n*/\n$count;" '1\n1' "and after a statement"
prints "$count;\n/*\nDELETE FROM t;\n$count;" 1 "an unterminated comment runs to the end"
prints "-- it's /*\n  -- x\n.print a\n/* b */\n.print c" 'a\nc' "comments before dot-commands"
prints "/* a\n*/ put k x 1\n-- b\n# c '\nget k x" 1 "and before key-value commands"
prints "SELECT 'a;\n.quit\n/*', 2 AS [b;\n'], 3 AS \"--\";" 'a;\n.quit\n/*|2|3' "quotes hide all"
prints "SELECT 1 -- ;\n+ 1 /* ;\n*/ + 1;" 3 "a semicolon in a comment ends nothing"
prints "CREATE /**/ TRIGGER r AFTER INSERT ON t BEGIN\nDELETE FROM t;\nEND\n;\n$count" 1 \
    "a trigger ends at its END"
prints "create -- what\ntable u(a);\ndrop /* it */ table u;\n.tables" t "comments after CREATE"
prints "BEGIN TRANSACTION\n;\nDELETE FROM t;\nROLLBACK\n;\n$count" 1 "BEGIN on two lines"
prints "savepoint s\n;\nDELETE FROM t;\nrollback to s\n;release s;\n$count" 1 "savepoints, too"
prints "begin\n-- a\nimmediate;\nsavepoint\ns;\nDELETE FROM t;\nrollback\n\nto s;
commit\ntransaction;\n$count" 1 "a lowercase verb may go on in the next line"
prints "begin\n/* a\n*/ put k x 1\nsavepoint\nget k x\ncommit\nbegin\nrollback\n-- b" \
    'savepoint 1\n1' "or be a shell command"
prints "BEGIN;\nDELETE FROM t;\nCOMMIT" '' "the last COMMIT needs no semicolon"
prints "$count -- done" 1 "nor does a statement that ends in a comment"
prints "create table1\ncreate --engine lsm b\n.keyspaces\n" \
    "b\n$("$sdb" :memory: "$table" .keyspaces)\ntable1" "keyspace commands are not SQL"
prints ".print ---- a -- b" '---- a -- b' ".print takes dashes as text"
prints "/* plan */ EXPLAIN QUERY PLAN SELECT * FROM t;" 'QUERY PLAN\n`--SCAN t' \
    "a plan after a comment is a tree"

feed ".bail off\nselct 1 /*\nDELETE FROM t;\n*/;\nEXPLAN\nDELETE FROM t;\n$count;"
is "$status:$out" 1:1 "no part of a misspelled statement runs"
feed ".bail off\ndrop trigge x /* old\ndelete from t;\n*/;\n$count;"
is "$out" 1 "a comment also stays open after a misspelled DROP"
feed ".bail off\nSELECT 1x;\n.print next"
is "$status:$out" 1:next "a malformed token does not keep a statement open"
feed "begin\n/* a\n*/\nSELECT 1; SELECT 2,\n nope;"
like "$err" "*: line 5: no such column*" "an error has its line in the script"

# ---- encodings and line ends --------------------------------------------------------------------
prints "\0357\0273\0277-- a\r\nSELECT hex('a\r\nb');\r\nput k x \\\\\r\n 2\r\nget k x\r\n" \
    '610A62\n2' "a Windows script means what its Unix form means"
prints "SELECT 1;\nSELECT hex('\r\n');" '1\n0D0A' "in a Unix script a CR is data"
prints "SELECT 1;\rSELECT 2;\r" '1\n2' "CR alone separates statements"
prints "-- note\rSELECT 1;\r" '1' "and ends a comment"
prints "SELECT 1;\r.print two\rSELECT 3;\r" '1\ntwo\n3' "and a shell command"
wide=$(printf "SELECT '#';\r\nSELECT 2;" | od -An -vto1 | tr -d '\n' |
    sed 's/ \(...\)/\\0\1\\0000/g')
prints "\0377\0376$(printf %s "$wide" | sed 's/043\\0000/012\\0001/')" 'Ċ\n2' \
    "UTF-16 with a byte order mark, also where a character has the byte of LF"
feed "$wide"
like "$status:$err" "1:*UTF-16 without a byte order mark*--encoding*" "without one, it is named"
feed "SELECT 1;\nSELECT 'K\0366ln';\nSELECT 3;"
like "$status:$out:$err" "1:1:*line 2*not valid UTF-8*--encoding*" "a script stops at other bytes"
dump=$("$sdb" :memory: "CREATE TABLE d AS SELECT CAST(x'61ff' AS TEXT) AS a" .dump)
prints "$dump\nSELECT hex(a) FROM d;" 61FF "but a dump keeps the bytes of stored text"
feed "SELECT 1\0000 WHERE 0;"
like "$status:$out:$err" "1::*NUL byte*" "a NUL does not cut a statement short"

# ---- other ways in ------------------------------------------------------------------------------
hidden=$(printf '/*\nDELETE FROM t;\n*/')
echo "$hidden" >hidden.sql
run "$sdb" -cmd "$table" -init hidden.sql -cmd "$hidden" :memory: ".read hidden.sql" " $hidden" \
    "$hidden $count" "$hidden .tables"
is "$status:$out" "0:1
t" "comments in -init, -cmd, .read and arguments"
run "$sdb" -cmd "SELECT 1 -- a" -cmd "SELECT 2 /* b" -cmd "SELECT 3" :memory: .quit
is "$status:$out" "0:$(seq 3)" "a comment ends with its -cmd"
run "$sdb" -cmd "$table" :memory: .tables "SELECT 7"
is "$out" "t
7" "a statement after .tables is not its pattern"
run "$sdb" -cmd "$table" :memory: BEGIN "DELETE FROM t" ROLLBACK "$count"
is "$status:$out" 0:1 "one-word statements as arguments"

if script -qec true /dev/null >/dev/null 2>&1 </dev/null; then
    "$sdb" typed.sdb "$table"
    : >.typed
    # shellcheck disable=SC2094 # the input waits for the prompts
    {
        printf '/*\nDELETE FROM t;\n*/\nINSERT INTO t VALUES(2)\n'
        tries=0
        until [ "$(grep -o '[.][.][.]> ' .typed | wc -l)" -ge 3 ] || [ "$tries" -gt 300 ]; do
            sleep 0.1
            tries=$((tries + 1))
        done
    } | ASAN_OPTIONS=detect_leaks=0 HOME=$work XDG_STATE_HOME=$work TERM=xterm \
        timeout 60 script -qec "exec '$sdb' typed.sdb" /dev/null >.typed 2>&1
    is "$("$sdb" typed.sdb "SELECT * FROM t")" "$(seq 2)" "on a terminal, ended by Ctrl-D"
else
    skip "there is no script(1) to make a terminal with"
fi

# Rescanning the pending text at each line would read about 10^11 bytes of each part.
{
    echo '/*'
    yes 'DELETE FROM t; /* ' | head -n 100000
    echo "*/ SELECT length('"
    yes '*/;' | head -n 200000
    echo "');"
    echo 'CREATE TRIGGER r AFTER INSERT ON nowhere BEGIN oops'
    yes 'SELECT CASE 1 END;' | head -n 100000
    echo 'END;'
} >long.sql
run timeout 120 "$sdb" :memory: ".read long.sql"
is "$status:$out" 1:800001 "long comments, strings and triggers are scanned once"

# ---- generated scripts, against SQLite's shell --------------------------------------------------
generate()
{
    awk -v seed="$1" '
    function pick(list,    parts) { return parts[int(rand() * split(list, parts, "@")) + 1] }
    function noise(without,    text, piece, n) {
        for (n = int(rand() * 5); n > 0; n--) {
            piece = pick(";@;\n@\n@--@/*@*/@\047@\"@`@[@]@\n.print no\n@\nDELETE FROM t;\n@END;@#")
            if (!index(piece, without)) text = text " " piece
        }
        return text " "
    }
    function gap(    kind) {
        kind = int(rand() * 6)
        if (kind == 0) return "/*" noise("*/") "*/"
        if (kind == 1) return "--" noise("\n") "\n"
        return kind == 2 ? "\n" : " "
    }
    function words(text,    parts, n, i, all) {
        n = split(text, parts, " ")
        for (i = 1; i <= n; i++) all = all parts[i] gap()
        return all
    }
    function value() { return "\047" noise("\047") "\047" gap() }
    function statement(i,    kind) {
        kind = int(rand() * 6)
        if (kind == 0) return words(pick("INSERT@insert") " INTO t VALUES (") value() ")"
        if (kind == 1) return words("SELECT count(*) AS") "[" noise("]") "]" words("FROM t")
        if (kind == 2) return words("select " i " AS") "\"" noise("\"") "\""
        if (kind == 3) return words(pick("BEGIN@begin@begin transaction") \
            " ; INSERT INTO t VALUES(0) ; " pick("COMMIT@ROLLBACK@commit@rollback transaction"))
        if (kind == 4) return words("SELECT") value()
        return words(pick("CREATE@create") " " pick("TEMP@") " TRIGGER r" i \
            " AFTER DELETE ON t BEGIN SELECT CASE 1 WHEN 1 THEN") value() \
            words("END ; DELETE FROM t ; END")
    }
    BEGIN {
        srand(seed)
        print "CREATE TABLE t(a);"
        for (i = 0; i < 60; i++) {
            printf "%s%s%s;%s", gap(), statement(i), gap(), gap()
            if (rand() < 0.2) printf "\n%s\n.print %d\n", gap(), i
        }
        printf "SELECT hex(a) FROM t%s", pick("@;@ -- end@ /* open\n;@; /* open\nSELECT 0;")
    }'
}

if command -v sqlite3 >/dev/null; then
    first=${SEED:-1}
    echo "# SEED=$first"
    for seed in $(seq "$first" $((first + ${SCRIPTS:-8} - 1))); do
        generate "$seed" >generated.sql
        sqlite3 -init /dev/null -batch :memory: <generated.sql >expected 2>&1
        "$sdb" :memory: <generated.sql >got 2>&1
        ok "generated script $seed prints what SQLite prints" cmp expected got
    done
    ok "the scripts print results" test "$(wc -l <expected)" -gt 20
else
    skip "there is no sqlite3 to compare with"
fi
done_testing

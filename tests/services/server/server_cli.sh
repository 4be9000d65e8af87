#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# server_cli.sh: sdb serve, sdb token and the shell as a client, with curl; and kills under load.
. "${srcdir:-.}/tests/lib/tap.sh"
unset SDB_TOKEN SDB_TOKEN_FILE

# serve ARGUMENT...: starts a server on a free port, and sets $pid and $url
serve()
{
    rm -f facts
    "$sdb" serve --listen 127.0.0.1:0 "$@" >facts 2>log &
    pid=$!
    until [ -s facts ] || ! kill -0 "$pid" 2>/dev/null; do sleep 0.01; done
    url=$(sed -n 's|^console *\(.*\)/$|\1|p' facts)
}

# stop SIGNAL
stop()
{
    kill "-$1" "$pid"
    status=0
    wait "$pid" || status=$?
    is "$status" 0 "SIG$1 ends the server with status 0"
}

run "$sdb" serve --show-config --set log.format=json --durability group
printf '%s\n' "$out" >server.conf
run "$sdb" serve --show-config --config server.conf --set max_body=1M
like "$out" "*durability = everysec*max_body = 1M*log.format = json*" "options override the file"
run "$sdb" serve app.sdb --set nonsense=1
like "$status:$err" "2:*unknown setting 'nonsense'*" "an unknown setting is a usage error"
run "$sdb" serve app.sdb --set compatibility=0.4.0
like "$status:$err" "2:*compatibility has been removed*changelog*" "and so is a removed one"
echo 'compatibility = 0.4' >saved.conf
run "$sdb" serve --show-config --config saved.conf
is "$status:$out" "0:$("$sdb" serve --show-config)" "unless it selects no old behavior"

serve app.sdb --config server.conf
like "$(cat facts)" "http *127.0.0.1:[1-9]*token_file */app.sdb.token" "prints port and file"
run "$sdb" serve other.sdb --listen "${url#http://}"
like "$status:$err" "1:*in use*" "reports a port that is in use"
run "$sdb" "$url" "SELECT 1"
like "$status:$err" "1:*needs a token*SDB_TOKEN*" "the shell says how to give a token"
run "$sdb" "$url" --token-file server.conf "SELECT 1"
like "$status:$err" "1:*does not hold one token*" "another file is not sent as a token"
export SDB_TOKEN_FILE=app.sdb.token
for pragma in "compatibility = '0.3'" "row_order = stable"; do
    run "$sdb" "$url" "PRAGMA $pragma"
    like "$status:$err" "1:*has been removed*changelog*" "PRAGMA $pragma points to the changelog"
done

cat >script.sql <<'END'
PRAGMA foreign_keys = ON;
BEGIN;
CREATE TABLE t(id INTEGER PRIMARY KEY, "a ""b""" TEXT, r REAL, x BLOB);
CREATE TABLE c(t REFERENCES t); CREATE INDEX i ON t(r);
CREATE TRIGGER g AFTER INSERT ON t BEGIN INSERT INTO c VALUES (new.id); SELECT ';'; END;
INSERT INTO t VALUES (9223372036854775807, 'semi; -- colon', 0.1, x'41'), (1, NULL, 1e100, NULL);
COMMIT;
begin
DELETE FROM c;
rollback
.tables
.indexes
.schema t
.parameter set :p "'it''s'"
.parameter set ?3 7
SELECT :p, :unset, ?, ?5, count(*), count(*) FROM c;
EXPLAIN QUERY PLAN SELECT * FROM t WHERE r = 1;
CREATE (:P {name: 'a;\'b'});
MATCH (p:P) RETURN p.name;
.mode box
SELECT * FROM t;
.mode json
SELECT * FROM t;
.mode insert
SELECT * FROM t;
.bail off
SELECT
  nope FROM t;
INSERT INTO c VALUES (5);
END
"$sdb" local.sdb <script.sql >local.out 2>&1
"$sdb" "$url" <script.sql >remote.out 2>&1
like "$(cat remote.out)" "*it's||7||2|2*FOREIGN KEY*" "runs a script"
is "$(sed "s|$url|local.sdb|" remote.out)" "$(cat local.out)" "prints what the local shell prints"
run "$sdb" "$url" "BEGIN; DELETE FROM c; SELECT nope; COMMIT"
like "$status:$err" "1:*nope*rolled back*" "a failed transaction is rolled back"
run "$sdb" "$url" "BEGIN; DELETE FROM c"
like "$status:$err" "1:*rolled back*" "and so is an open one"
run "$sdb" "$url" "SELECT count(*) FROM c" ".backup copy.sdb"
like "$status:$out:$err" "1:2:*not on a server*" "refuses the commands that need a file"
if [ -x /usr/bin/python3 ]; then
    python_check "prints a server's warning" tests/services/server/warning_server.py warning
else
    skip "the mock server needs python3"
fi

reader=$("$sdb" token create "$url" 'a "reader"' --role read --ttl 1h)
id=$(echo "$reader" | cut -d _ -f 2)
run "$sdb" token list "$url" --json
like "$out" "*{\"id\":\"$id\",\"role\":\"read\",*\"expires\":\"2*" "lists a new token"
run env "SDB_TOKEN=$reader" "$sdb" "$url" "SELECT 1" "DELETE FROM c"
like "$status:$out:$err" "1:1:*read role*" "SDB_TOKEN comes before SDB_TOKEN_FILE"
if command -v curl >/dev/null; then
    run curl -s --noproxy '*' -H "Authorization: Bearer $reader" "$url/v1/sql" \
        -d '{"sql": "SELECT value AS n FROM generate_series(1, ?)", "params": [30000]}'
    like "$out" '{"columns":?"n"?,"rows":*?30000?*}' "curl reads a streamed result"
else
    skip "there is no curl"
fi
"$sdb" token revoke "$url" "$id"
run env "SDB_TOKEN=$reader" "$sdb" "$url" "SELECT 1"
like "$status:$err" "1:*revoked*" "a revoked token is refused"
stop TERM
like "$(tail -n 1 log)" '{"time":"*","level":"info","message":"stopped"}' "logs JSON"
ok "closes the database" test ! -e app.sdb-wal

writer=$("$sdb" token create app.sdb offline --role write)
if openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem \
    -out cert.pem -subj /CN=test -addext subjectAltName=IP:127.0.0.1 2>/dev/null; then
    serve app.sdb --tls-cert cert.pem --tls-key key.pem
    run env "SDB_TOKEN=$writer" "$sdb" "$url" --tls-ca cert.pem "SELECT count(*) FROM t"
    like "$url $out" "https://* 2" "serves TLS, with a token that was created in the file"
    run "$sdb" "$url" "SELECT 1"
    like "$status:$err" "1:*certificate*" "the shell refuses an unknown certificate"
    stop INT
else
    skip "there is no openssl"
fi

"$sdb" standard.sdb "PRAGMA dialect = standard"
for pair in off:1 on:0; do
    serve standard.sdb --no-auth --set "sql.foreign_keys=${pair%:*}"
    "$sdb" "$url" "SELECT 1" "SELECT 2" "SELECT 3" >/dev/null
    stop TERM
    is "$(grep -c 'foreign keys are not enforced' log)" "${pair#*:}" \
        "warnings for a standard file with foreign keys ${pair%:*}"
done

"$sdb" token create served.sdb client --role write >/dev/null
"$sdb" served.sdb "CREATE TABLE t(a);
    CREATE TRIGGER leak AFTER INSERT ON t BEGIN SELECT writefile('leaked', 'x'); END"
run "$sdb" served.sdb "INSERT INTO t VALUES (1)"
like "$status:$err" "1:*unsafe use of writefile*" "a served file's triggers cannot use files"
is "$("$sdb" served.sdb "SELECT writefile('direct', 'abc')")" 3 "the operator's own SQL can"

run "$build/tests/services/server/server_kill" "$sdb" kill.sdb "$(test_count 2 100)"
like "$status:$out$err" "0:*none lost" "a kill under load loses no acknowledged write"
echo "# $out"
run "$sdb" check kill.sdb
is "$status" 0 "and leaves a sound database"
done_testing

#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# encrypted.sh: the sdb command on encrypted databases, and other tests with encryption on.
. "${srcdir:-.}/tests/lib/tap.sh"

check()
{
    python_check "$1" tests/engine/crypto/encrypted_checks.py "$2"
}

printf "x'%064d'\n" 1 >one.key
printf "x'%064d'\n" 2 >two.key
printf "x'%064d' \n \n" 1 >padded.key
printf 'a passphrase\n' >phrase.key

"$sdb" a.sdb "put users ann secret-value"
run "$sdb" encrypt a.sdb </dev/null
like "$status $err" "2 *--key-file*" "without a terminal, encrypt needs a key file"
run "$sdb" encrypt a.sdb --key-file phrase.key
is "$status $(grep -c secret-value a.sdb) $(echo a.sdb*)" "0 0 a.sdb" "encrypt leaves no plain text"
run "$sdb" kv get a.sdb users ann
like "$status $err" "1 *is encrypted, and no key was given" "a missing key has its own error"
run "$sdb" kv get a.sdb users ann --key-file one.key
like "$status $err" "1 *wrong encryption key" "so has a wrong one"
run "$sdb" a.sdb --key-file nowhere.key .tables
like "$status $err" "1 *cannot read the key file*" "and a missing key file"
printf 'one\ntwo\n' >lines.key
run "$sdb" a.sdb --key-file lines.key .tables
like "$status $err" "1 *more than one line*" "a key file has one line"
run "$sdb" p.sdb "PRAGMA key = 'secret'"
like "$status $err" "1 *--key-file*" "the shell does not ignore PRAGMA key"

# Like a worker before its PRAGMA key, this shell has created a plain file and keeps it open.
mkfifo script
"$sdb" new.sdb <script >shell.out &
exec 4>script
echo "SELECT 'opened';" >&4
until [ -s shell.out ] || ! kill -0 $!; do sleep 0.05; done
run "$sdb" --key-file one.key new.sdb "put users ann secret-value"
like "$status $err" "1 *is open in*" "the wait for a process that keeps a new file plain is bounded"
run "$sdb" kv get new.sdb users ann --key-file one.key
like "$status $err" "1 *not encrypted*" "a command that only reads does not encrypt it"
"$sdb" --key-file one.key new.sdb "put users ann secret-value" 4>&- &
exec 4>&-
wait
run "$sdb" kv get new.sdb users ann --key-file one.key
is "$status $out $(grep -c secret-value new.sdb)" "0 secret-value 0" "an unused file is encrypted"
"$sdb" used.sdb "put users ann tea"
cp used.sdb before.sdb
run "$sdb" --key-file one.key used.sdb "put users bob secret-value"
like "$status $(cmp used.sdb before.sdb) $err" "1  *not encrypted*" "a file with data is refused"

refuses_uri()
{
    run "$sdb" "$@"
    like "$(printf %s "$out$err" | grep -c secret) $(echo ./*u.sdb*) $err" \
        '0 ./[*]u.sdb[*] *cannot have a key*' "refused without quoting the key: $*"
}
refuses_uri 'file:u.sdb?key=secret' "CREATE TABLE t(a)"
refuses_uri kv put 'file:u.sdb?mode=rwc&hexkey=secret' users ann tea
refuses_uri backup p.sdb 'file:u.sdb?key=secret'
refuses_uri p.sdb '.open file:u.sdb?key=secret'
refuses_uri p.sdb '.backup file:u.sdb?key=secret'
refuses_uri p.sdb "ATTACH 'file:u.sdb?key=secret' AS u"
ok "a value may look like such a URI" "$sdb" kv put p.sdb users ann 'file:u.sdb?key=secret'

if /usr/bin/python3 -c 'import nacl, cryptography.hazmat.primitives.ciphers.aead as a; a.AESOCB3' \
    2>/dev/null; then
    /usr/bin/python3 -B "$top/tests/engine/crypto/decrypt_page.py" a.sdb phrase.key 2 >page
    is "$(wc -c <page) $(grep -c secret-value page)" "8192 1" "an independent script reads a page"
else
    skip "the independent script needs python3-nacl and python3-cryptography"
fi

printf '\357\273\277a passphrase\r\n' >windows.key
run "$sdb" rekey a.sdb --key-file windows.key --new-key-file one.key
is "$status" 0 "rekey takes a key file with a byte order mark and CRLF"
run "$sdb" rekey a.sdb --key-file padded.key --new-key-file two.key --data-key
is "$status" 0 "rekey replaces the data key; blanks after a raw key are ignored"
SDB_KEY_FILE=two.key
export SDB_KEY_FILE
run "$sdb" export a.sdb users users.csv
like "$status $err" "0 *this export is plain text*" "an export says that it is plain text"
run "$sdb" a.sdb .dump
like "$status $err" "0 *this export is plain text*" "so does .dump"
run "$sdb" a.sdb "COPY (SELECT 1) TO 'one.csv'"
like "$status $err" "0 *this export is plain text*" "and COPY TO"
run "$sdb" a.sdb ".once once.txt" "SELECT 1"
like "$status $err" "0 *this export is plain text*" "and output to a file"
"$sdb" backup a.sdb backup.sdb >/dev/null
"$sdb" a.sdb --archive archive "put users bob later-secret"
run "$sdb" restore backup.sdb b.sdb --archive archive
is "$status $("$sdb" kv get b.sdb users bob)" "0 later-secret" "a backup and an archive restore"
is "$(cat backup.sdb b.sdb archive/*/* | grep -c 'secret')" 0 "and have no plain text"
run "$sdb" decrypt a.sdb
unset SDB_KEY_FILE
is "$status $("$sdb" kv get a.sdb users ann)" "0 secret-value" "decrypt gives a plain database"
run "$sdb" restore --force a.sdb b.sdb
like "$status $(grep -c secret b.sdb) $err" "1 0 *replaced by plain text*" \
    "a plain backup does not replace an encrypted database"
cp a.sdb rekey
is "$("$sdb" ./rekey "get users ann")" secret-value "a database named like a command opens"
rm rekey

check "the passphrase is asked for, twice if it is new, and not echoed" prompts
check "sdb recover corrects a flipped bit, and its copy is encrypted" recovery
check "ATTACH with a KEY creates and opens an encrypted file" attach_with_key
check "no spilled sort, transaction or undo file has the marker" spills
check "nor has the temporary copy of an SQLite file" sqlite_copies
if grep -q "define WITH_SERVER 1" "$build/config.h"; then
    check "no kind of data is found in any file" every_kind_of_data
    check "backups, exports and imports of a server take a key file" transfers
    check "a piped import leaves no plain copy in a file" piped_imports
    check "drives from before the encryption take new shards, and convert the old" earlier_drives
    script=tests/engine/crypto/encrypted_clusters.py
    python_check "no file or backup of a cluster has the marker, and it restores" $script cluster
    python_check "the same holds for leaderless keyspaces" $script leaderless
fi

export SDB_TEST_ENCRYPTED=1 CRASH_POINTS
CRASH_POINTS=$(test_count 600 100000)
ok "the crash simulation passes with encryption on" "$build/tests/crash/crash_explorer"
ok "leaked trees are freed with encryption on" "$build/tests/index/kv/test_leaked"
if [ "${SDB_TEST_FULL:-}" = 1 ]; then
    ok "the change buffer works with encryption on" "$build/tests/index/kv/test_change_buffer"
fi
done_testing

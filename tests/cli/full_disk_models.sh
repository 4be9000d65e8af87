#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# full_disk_models.sh: each kind of data that has filled a small disk can be freed from inside.
. "${srcdir:-.}/tests/lib/tap.sh"

mkdir small
if ! unshare -rm mount -t tmpfs tmpfs small 2>/dev/null; then
    skip "cannot mount a small file system"
    done_testing
fi

# fill NAME SCHEMA ADD: ever smaller batches, each until it is refused. ADD ends with FROM.
fill()
{
    name=$1
    echo "$2" >fill0.sql
    for count in 1000 100 10 1; do
        yes "$3 generate_series(1, $count);" | head -n 50000 >"fill$((5 - ${#count})).sql"
    done
}

# frees REMEDY: another process runs it on the full disk, and can then add data.
frees()
{
    printf '.bail on\nPRAGMA foreign_keys = ON;\n%s\n%s\n' "$1" \
        "CREATE TABLE u AS SELECT randomblob(50000); SELECT 'freed';" >free.sql
    # shellcheck disable=SC2016 # the inner shell expands it
    run unshare -rm sh -c 'mount -t tmpfs -o size=10m tmpfs small &&
        for part in fill?.sql; do "$1" -bail small/t.sdb <"$part" 2>&1; done |
            grep -c "No space left" >refusals;
        "$1" small/t.sdb <free.sql' sh "$sdb"
    # Erasing a data model needs room for a copy of it, which is not what frees the disk.
    err=$(echo "$err" | grep -v "deleted data is not yet erased")
    is "$(cat refusals):$(echo "$out" | tail -n 1):$err" 4:freed: \
        "$name: $(echo "$1" | head -n 1 | cut -c 1-50)"
}

batches()
{
    yes "$1" | head -n 100
    echo "VACUUM;"
}

text="hex(randomblob(200))"
fill series "CREATE TABLE t(time timestamp, h text, a string) ENGINE = SERIES;" \
    "INSERT INTO t SELECT datetime(1e9 + abs(random() % 86400), 'unixepoch') || '.' ||
        abs(random() % 1000000), hex(randomblob(1)), $text FROM"
frees "DELETE FROM t;"
frees "DROP TABLE t;"
frees "DELETE FROM t WHERE time = (SELECT min(time) FROM t); VACUUM;
    $(batches "DELETE FROM t WHERE h = (SELECT min(h) FROM t);")"

rows="CREATE TABLE t(id INTEGER PRIMARY KEY, k, v); CREATE INDEX i ON t(k);"
add="INSERT INTO t(k, v) SELECT hex(randomblob(24)), $text FROM"
short="INSERT INTO t(k) SELECT hex(randomblob(24)) FROM"
oldest="DELETE FROM t WHERE rowid IN (SELECT rowid FROM t ORDER BY rowid LIMIT 20);"
fill parent "$rows CREATE TABLE c(p REFERENCES t); INSERT INTO c VALUES (NULL);" "$short"
frees "DELETE FROM t;"
frees "DROP TABLE t;"
fill child "CREATE TABLE p(id INTEGER PRIMARY KEY); $rows ALTER TABLE t ADD p REFERENCES p;" \
    "$short"
frees "DELETE FROM t;"
fill trigger "$rows CREATE TABLE gone(id);
    CREATE TRIGGER d AFTER DELETE ON t BEGIN INSERT INTO gone VALUES (old.id); END;" "$add"
frees "$(batches "$oldest")"
frees "DROP TRIGGER d; DELETE FROM t;"
fill view "$rows CREATE MATERIALIZED VIEW m AS SELECT k, count(*) AS n FROM t GROUP BY k;" "$add"
frees "$(batches "$oldest")"
frees "DROP VIEW m; DELETE FROM t;"

fill column "CREATE TABLE t(k TEXT, v TEXT) ENGINE = COLUMN;" "$add"
frees "DELETE FROM t;"
frees "$(seq 2000 2000 40000 |
    sed 's/.*/DELETE FROM t WHERE rowid % 2 AND rowid < &;/; n; s/.*/VACUUM;/')"

fill fts5 "CREATE VIRTUAL TABLE t USING fts5(k, v);" "$add"
frees "DROP TABLE t;"
frees "DELETE FROM t;"
# Small deletions succeed, but their entries stay in the index until a merge finds room.
frees "$(batches "$oldest") DELETE FROM t;"
fill vector "CREATE TABLE t(e VECTOR(3), v TEXT) STRICT; CREATE INDEX i ON t USING vector(e);" \
    "INSERT INTO t SELECT json_array(random() % 999, random() % 999, value), $text FROM"
frees "DELETE FROM t;"
frees "$(batches "$oldest")"
fill spatial "CREATE TABLE t(x, y, v); CREATE INDEX i ON t USING spatial(ST_Point(x, y));" \
    "INSERT INTO t SELECT random() % 99999, random() % 99999, $text FROM"
frees "DELETE FROM t;"
frees "$(batches "$oldest")"

fill documents "CREATE VIRTUAL TABLE t USING collection;
    INSERT INTO t(command, doc) VALUES ('create_index', '{\"key\": {\"k\": 1}}');" \
    "INSERT INTO t(doc) SELECT json_object('k', hex(randomblob(24)), 'v', $text) FROM"
frees "DROP TABLE t;"
frees "$(batches "DELETE FROM t WHERE id IN (SELECT id FROM t LIMIT 20);")"
fill graph "CREATE VIRTUAL TABLE t USING graph;
    INSERT INTO t(kind, properties) VALUES ('index', '{\"key\": \"k\"}');" \
    "INSERT INTO t(properties) SELECT json_object('k', hex(randomblob(24)), 'v', $text) FROM"
frees "DROP TABLE t;"
frees "$(batches "DELETE FROM t WHERE kind = 'node' AND
    id IN (SELECT id FROM t WHERE kind = 'node' LIMIT 20);")"

fill queue "SELECT queue_create('q');" "SELECT count(queue_send('q', $text)) FROM"
frees "SELECT queue_drop('q');"
frees "SELECT queue_purge('q');"
frees "$(batches "SELECT count(queue_ack('q', receipt)) FROM queue_receive('q', 20);")"
fill topic "SELECT topic_create('t');" "SELECT count(topic_publish('t', $text)) FROM"
frees "SELECT topic_drop('t');"
fill events "" "SELECT count(events_append(hex(randomblob(1)), 'e', json_quote($text))) FROM"
frees "$(batches "SELECT events_delete(stream)
    FROM (SELECT stream FROM events_streams() LIMIT 1);")"
fill objects "SELECT bucket_create('files');" \
    "SELECT count(object_put('files', hex(randomblob(8)), $text)) FROM"
frees "$(batches "SELECT count(object_delete('files', key))
    FROM (SELECT key FROM object_list('files') LIMIT 20);")"

# A reader that outlasts a checkpoint gets an undo file with the old rows.
mkfifo begun go ended
cat >reader.sql <<END
BEGIN; SELECT count(*) FROM t;
.shell echo >begun; cat go
COMMIT;
END
cat >undo.sql <<END
CREATE TABLE t(v); INSERT INTO t SELECT $text FROM generate_series(1, 3000);
.shell ($sdb small/t.sdb <reader.sql; echo >ended) & cat begun
UPDATE t SET v = lower(v); PRAGMA wal_checkpoint;
.shell du -ck small/*undo* | tail -n 1 | cut -f 1 >before; echo >go; cat ended
.bail off
$(yes "INSERT INTO t SELECT $text FROM generate_series(1, 500);" | head -n 50)
.shell ls small >after
END
# shellcheck disable=SC2016 # the inner shell expands it
run unshare -rm sh -c 'mount -t tmpfs -o size=10m tmpfs small &&
    "$1" small/t.sdb <undo.sql' sh "$sdb"
ok "the undo file of a reader takes space" test "$(cat before)" -gt 1000
like "$(grep -c undo after):$err" "0:*No space left*" "and is removed when the disk runs full"
done_testing

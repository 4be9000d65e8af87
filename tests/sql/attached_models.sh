#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# attached_models.sh: the triggers and views of an attached file act on that file.
. "${srcdir:-.}/tests/lib/tap.sh"

for db in shop other; do
    "$sdb" $db.sdb >/dev/null <<SQL
SELECT queue_create('q');
CREATE VIRTUAL TABLE docs USING collection;
INSERT INTO docs(doc) VALUES ('{"file": "$db"}');
CREATE VIRTUAL TABLE graph USING graph;
SELECT * FROM cypher('CREATE ({file: "$db"})');
CREATE VIRTUAL TABLE words USING fts5(body);
INSERT INTO words VALUES ('$db');
CREATE TABLE orders(a);
CREATE TRIGGER log AFTER INSERT ON orders BEGIN
    SELECT events_append('orders', 'Placed'), queue_send('q', new.a);
END;
CREATE VIEW logged AS SELECT count(*) FROM events_log();
CREATE VIEW found AS SELECT doc ->> 'file' FROM doc_find('docs');
CREATE VIEW joined AS SELECT doc ->> '\$.same[0].file' FROM doc_aggregate('docs',
    '[{"\$lookup": {"from": "docs", "localField": "file", "foreignField": "file", "as": "same"}}]');
CREATE VIEW nodes AS SELECT properties ->> 'file' FROM graph_nodes;
CREATE VIEW matched AS SELECT * FROM cypher('MATCH (n) RETURN n.file');
CREATE VIEW scalar AS SELECT cypher('MATCH (n) RETURN n.file AS f') ->> '\$[0].f';
CREATE VIEW terms AS SELECT term FROM fts5_instances('words');
SQL
done
attached() { run "$sdb" other.sdb "ATTACH 'shop.sdb' AS shop; $1"; }

attached "INSERT INTO shop.orders VALUES ('kept');
    BEGIN; INSERT INTO shop.orders VALUES ('undone'); ROLLBACK;
    SELECT * FROM shop.logged, main.logged"
is "$out$err" "1|0" "an event goes to the trigger's file, in the statement's transaction"
run "$sdb" shop.sdb "SELECT body FROM queue_receive('q', 9)"
is "$out$err" kept "so does a message"
run "$sdb" other.sdb "SELECT count(*) FROM queue_receive('q', 9)"
is "$out$err" 0 "the main file gets none"
for view in found joined nodes matched scalar terms; do
    attached "SELECT * FROM shop.$view AS a, main.$view AS b"
    is "$out$err" "shop|other" "the view $view reads its own file"
done
attached "CREATE TEMP TRIGGER t AFTER DELETE ON shop.orders BEGIN
        SELECT events_append('orders', 'Deleted');
    END;
    DELETE FROM shop.orders; SELECT * FROM shop.logged, main.logged"
is "$out$err" "1|1" "a temporary trigger uses the main file"
"$sdb" shop.sdb >/dev/null <<'SQL'
SELECT projection_define('p', '{"inline": true, "schema": "CREATE TABLE {seen}(a)",
    "handlers": {"*": "INSERT INTO {seen} VALUES (1)"}}');
SELECT projections_run();
SQL
attached "INSERT INTO shop.orders VALUES (1)"
like "$status:$err" "1:*inline projection*attached*" "an inline projection is not skipped"
done_testing

/* SPDX-License-Identifier: Apache-2.0 */
/* command_table.c: the subcommands of the sdb program, with their options and help. */
#include "tools/commands/replication/archive/archive_tool.h"
#include "tools/commands/cluster/members/cluster_tool.h"
#include "tools/commands/cluster/members/shard_tool.h"
#include "tools/commands/cmd_recover.h"
#include "tools/commands/commands.h"
#include "tools/commands/files/convert/cmd_convert.h"
#include "tools/commands/models/cypher/cypher_tool.h"
#include "tools/commands/models/document/cmd_doc.h"
#include "tools/commands/messaging/events/events_tool.h"
#include "tools/commands/cluster/locks/lock_tool.h"
#include "tools/commands/messaging/notify/notify_tool.h"
#include "tools/commands/objects/objects_tool.h"
#include "tools/commands/messaging/queue/queue_tool.h"
#include "tools/commands/replication/replica/replica_tool.h"
#include "tools/commands/messaging/saga/saga_tool.h"
#include "tools/commands/messaging/scheduler/jobs_tool.h"
#include "tools/commands/web/search/search_tool.h"
#include "tools/commands/server/serve_tool.h"
#include "tools/shell/shell.h"
#include "tools/commands/replication/multileader/sync_tool.h"
#include "tools/commands/messaging/topic/topic_tool.h"

#define ACCEPT_BYTES (ACCEPT(HEX) | ACCEPT(BASE64))

static const char bytes_details[] =
    "KEY and VALUE are literal text. @NAME reads raw bytes from a file, and - from standard\n"
    "input; @@x is the text @x. Put -- before a KEY that starts with a dash.";
static const char import_details[] =
    "With --table NAME, loads CSV, TSV, JSON, JSON Lines or Parquet into an SQL table. A new\n"
    "table gets inferred types; an existing one is appended to, by column name. The separator,\n"
    "encoding, compression and header are detected and reported; options override each guess.\n"
    "With --collection NAME, loads JSON or JSON Lines as documents.\n"
    "With --nodes and --edges, and no SOURCE, loads a graph from CSV files or edge lists.\n"
    "InfluxDB line protocol (.lp, or --format influx) fills a series table for each measurement.\n"
    "Otherwise a keyspace is filled. Its format comes from --format or the extension of SOURCE\n"
    "(.csv .tsv .json .jsonl .ndjson .txt .dump .sqlite .db). SOURCE - is standard input.\n"
    "SOURCE may be s3://BUCKET/KEY; the AWS_* environment variables select the store.\n"
    "  csv, tsv  The first row names the columns. The key is the --key column (default: the\n"
    "            first). The value is the --value column, or a JSON object of the others.\n"
    "  jsonl     The key is the --key field; the value is the --value field or the whole\n"
    "            line. Without --key, lines must be in the form that export writes.\n"
    "  json      The same, for the objects of an array.\n"
    "  lines     Each line is a key; its value is the line number.\n"
    "  dump      A dump written by export. Without KEYSPACE, imports all its keyspaces.\n"
    "  sqlite    An SQLite database: tables, indexes, views and triggers. FILE is optional:\n"
    "            app.sqlite is then imported into a new app.sdb. FTS5 and R*Tree tables\n"
    "            are included; of FTS3 and FTS4 only the text is, as an ordinary table.\n"
    "An import is atomic: a bad row is reported with its line, and nothing is imported.\n"
    "Existing keys are overwritten; among duplicate keys the last wins.\n"
    "--ttl counts from the start of writing, and overrides the keyspace's and a dump's TTLs.\n"
    "The keyspace is created if needed. Keyspaces named sql/... hold tables and need --force,\n"
    "except when a dump is restored into a database that has no tables.";
static const char export_details[] =
    "The format comes from --format or the extension of TARGET. TARGET - is standard output.\n"
    "TARGET may be s3://BUCKET/KEY; the AWS_* environment variables select the store.\n"
    "An export reads a consistent snapshot.\n\n"
    "--collection writes Extended JSON, as json or jsonl.\n"
    "A graph is written as graphml or dot; --graph names it, unless it is the default one.\n"
    "--table with .lp or --format influx writes InfluxDB line protocol.\n"
    "--table and --query write csv, tsv, json or jsonl. In csv and tsv, NULL is an empty cell,\n"
    "a blob is \\x and hex digits, and text that a spreadsheet would run as a formula gets a\n"
    "leading apostrophe, unless --raw is given. They also write parquet, whose --compression\n"
    "is zstd (the default), none, snappy, gzip, lz4 or brotli.\n\n"
    "A KEYSPACE, or the whole database, is written as:\n"
    "  csv, tsv  Columns key (or --key NAME) and value. --columns expands JSON objects into\n"
    "            one column per field.\n"
    "  jsonl     {\"key\":...,\"value\":...}; key_base64 and value_base64 for bytes that are\n"
    "            not UTF-8. --documents writes only the values.\n"
    "  lines     Keys only.\n"
    "  dump      Binary, with checksums. Without KEYSPACE, exports all keyspaces.\n"
    "  sqlite    An SQLite database with all tables, indexes, views and triggers (also\n"
    "            --sqlite). ENGINE is omitted, and sdb's own types become INT or TEXT.\n"
    "            Indexes with USING are reported and skipped.\n"
    "An existing file is replaced only with --force.";
static const char bench_details[] =
    "Creates a temporary database in DIR (default: the current directory). Measures sequential\n"
    "and random fills, overwrites, random reads, reads of missing keys, forward and reverse\n"
    "scans, seeks and deletes. fillsync then writes 1% of the entries, one durable commit each.\n"
    "Every result is verified. CPU time is per operation, for the whole process including\n"
    "checkpoints. A scan step counts as one operation, as does a seek plus the next 10 entries.";
static const char restore_details[] =
    "For point-in-time restore, --archive replays the archived log and --log the log left by a\n"
    "crash, up to --until or the end of the log. FILE must then not exist. If part of the log\n"
    "is missing, the restore reports it and creates nothing.\n\n"
    "With s3://BUCKET/PREFIX as BACKUP, it restores the archive of 'sdb serve --archive' to a\n"
    "new FILE, up to --until or the newest commit. The AWS_* variables select the store.";
static const char snapshot_details[] =
    "Old data stays in the file until the snapshot is dropped. To read a snapshot, pass\n"
    "--snapshot NAME to kv get, kv ttl, kv scan, kv count, export or backup.";
static const char rados_details[] =
    "URL is rados://POOL/NAME, which every command also accepts as FILE. The cluster is the one\n"
    "in /etc/ceph/ceph.conf or $CEPH_CONF. Options follow a '?' and are joined by '&':\n"
    "conf=FILE, id=USER, keyring=FILE, timeout=SECONDS, lease=SECONDS and takeover=1.";

/* clang-format off */
const struct command commands[] = {
    {"kv get", "FILE KEYSPACE KEY",
     "Print the value of a key",
     bytes_details, ACCEPT_BYTES | ACCEPT(RAW) | ACCEPT(JSON) | ACCEPT_READING | ACCEPT(SNAPSHOT),
     3, 3, cmd_kv_get},
    {"kv put", "FILE KEYSPACE KEY VALUE",
     "Set a key, creating the file and keyspace if needed",
     bytes_details, ACCEPT(ENGINE) | ACCEPT(COMPRESSION) | ACCEPT(TTL) | ACCEPT_BYTES |
     ACCEPT(FORCE) | ACCEPT_OPENING, 4, 4, cmd_kv_put},
    {"kv merge", "FILE KEYSPACE KEY OPERATOR OPERAND",
     "Apply a merge operator: add NUMBER, append|max|min BYTES, union ELEMENT",
     bytes_details, ACCEPT_BYTES | ACCEPT(FORCE) | ACCEPT_OPENING, 5, 5, cmd_kv_merge},
    {"kv del", "FILE KEYSPACE KEY",
     "Delete a key",
     bytes_details, ACCEPT_BYTES | ACCEPT(FORCE) | ACCEPT_READING, 3, 3, cmd_kv_del},
    {"kv ttl", "FILE KEYSPACE KEY",
     "Print a key's remaining time to live, or set it with --ttl",
     bytes_details, ACCEPT(TTL) | ACCEPT_BYTES | ACCEPT(JSON) | ACCEPT_READING | ACCEPT(SNAPSHOT) |
     ACCEPT(FORCE), 3, 3, cmd_kv_ttl},
    {"kv explain", "FILE KEYSPACE KEY",
     "Show the structures that a lookup reads, and their cost",
     bytes_details, ACCEPT_BYTES | ACCEPT(JSON) | ACCEPT_READING, 3, 3, cmd_kv_explain},
    {"kv delrange", "FILE KEYSPACE",
     "Delete a range of keys atomically",
     bytes_details, ACCEPT_RANGE | ACCEPT_BYTES | ACCEPT(FORCE) | ACCEPT_READING, 2, 2,
     cmd_kv_delrange},
    {"kv scan", "FILE KEYSPACE",
     "Print entries in key order, one per line",
     bytes_details, ACCEPT_RANGE | ACCEPT(REVERSE) | ACCEPT(LIMIT) | ACCEPT(KEYS) | ACCEPT_BYTES |
     ACCEPT(RAW) | ACCEPT(JSON) | ACCEPT_READING | ACCEPT(SNAPSHOT), 2, 2, cmd_kv_scan},
    {"kv count", "FILE KEYSPACE",
     "Count entries",
     bytes_details, ACCEPT_RANGE | ACCEPT(APPROX) | ACCEPT_BYTES | ACCEPT(JSON) |
     ACCEPT_READING | ACCEPT(SNAPSHOT), 2, 2, cmd_kv_count},
    {"kv train", "FILE KEYSPACE",
     "Train a zstd dictionary, and keep it if pages shrink",
     NULL, ACCEPT(REWRITE) | ACCEPT(JSON) | (ACCEPT_READING & ~ACCEPT(READONLY)), 2, 2,
     cmd_kv_train},
    {"doc insert", "FILE COLLECTION JSON...",
     "Insert documents, creating the file and collection if needed",
     NULL, ACCEPT_OPENING, 3, ARGS_MAX, cmd_doc_insert},
    {"doc find", "FILE COLLECTION [FILTER [PROJECTION]]",
     "Print the documents that match a filter, one per line",
     doc_query_details, ACCEPT(SORT) | ACCEPT(SKIP) | ACCEPT(LIMIT) | ACCEPT(COUNT) |
     ACCEPT_DOC_QUERY, 2, 4, cmd_doc_find},
    {"doc update", "FILE COLLECTION FILTER UPDATE",
     "Update documents",
     doc_change_details, ACCEPT(UPSERT) | ACCEPT_DOC_CHANGE, 4, 4, cmd_doc_update},
    {"doc delete", "FILE COLLECTION FILTER",
     "Delete documents",
     doc_change_details, ACCEPT_DOC_CHANGE, 3, 3, cmd_doc_delete},
    {"doc aggregate", "FILE COLLECTION PIPELINE",
     "Print the results of an aggregation pipeline, one per line",
     doc_query_details, ACCEPT_DOC_QUERY, 3, 3, cmd_doc_aggregate},
    {"doc index", "FILE COLLECTION [DEFINITION...]",
     "Create, drop or list the indexes of a collection",
     doc_index_details, ACCEPT(DROP) | ACCEPT_OPENING, 2, ARGS_MAX, cmd_doc_index},
    {"import", "FILE [KEYSPACE] SOURCE",
     "Import CSV, JSON or Parquet into a table; or text, a dump or an SQLite file",
     import_details, ACCEPT_IMPORT | ACCEPT(COLLECTION) | ACCEPT(GRAPH) | ACCEPT(NODES) |
     ACCEPT(EDGES) | ACCEPT(PRECISION) | ACCEPT(SKIP_STRINGS) | ACCEPT_OPENING, 1, 3,
     cmd_import_any},
    {"export", "FILE [KEYSPACE] TARGET",
     "Export a table, a query, a keyspace or the whole database",
     export_details, ACCEPT_EXPORT | ACCEPT(COLLECTION) | ACCEPT(CANONICAL) | ACCEPT(GRAPH) |
     ACCEPT(PRECISION) | ACCEPT_READING | ACCEPT(SNAPSHOT), 2, 3, cmd_export_any},
    {"convert", "FILE",
     "Convert an SQLite database in place, keeping the original",
     convert_details, ACCEPT(FORCE) | ACCEPT(JSON), 1, 1, cmd_convert},
    {"cypher", "FILE QUERY",
     "Run openCypher statements on a graph",
     cypher_details, ACCEPT_CYPHER, 2, 2, cmd_cypher},
    {"serve", "FILE",
     "Serve a database over HTTP, WebSocket and the Redis protocol",
     SERVE_DETAILS, ACCEPT_SERVE | ACCEPT_ARCHIVE_ROLES | ACCEPT_REPLICATION, 0, 1, cmd_serve},
    {"token create", "DATABASE NAME",
     "Create a token for the server, and print its only copy",
     TOKEN_DETAILS, ACCEPT(ROLE) | ACCEPT(TTL) | ACCEPT_CLIENT, 2, 2, cmd_token_create},
    {"token list", "DATABASE",
     "List tokens: id, role, creation time, expiry and name",
     TOKEN_DETAILS, ACCEPT(JSON) | ACCEPT_CLIENT, 1, 1, cmd_token_list},
    {"token revoke", "DATABASE ID",
     "Revoke a token, and end its connections",
     TOKEN_DETAILS, ACCEPT_CLIENT, 2, 2, cmd_token_revoke},
    {"s3 env", "URL",
     "Print the S3 endpoint and access key for a token",
     "URL is the HTTP address of a server that runs with --s3. The key has the token's role, and\n"
     "ends with it. To set the AWS_* variables: eval \"$(sdb s3 env URL --token-file FILE)\"",
     ACCEPT_CLIENT, 1, 1, cmd_s3_env},
    {"lock", "URL NAME -- COMMAND...",
     "Run a command while holding a lock on a server",
     LOCK_DETAILS, ACCEPT_LOCK, 2, -1, cmd_lock},
    EVENTS_COMMANDS,
    QUEUE_COMMANDS,
    SEARCH_COMMANDS,
    OBJECTS_COMMANDS,
    NOTIFY_COMMANDS,
    JOBS_COMMANDS,
    {"saga define", "DATABASE TYPE FILE",
     "Define or replace a saga type whose steps are HTTP calls",
     SAGA_DEFINE_DETAILS, ACCEPT_CLIENT, 3, 3, cmd_saga},
    {"saga start", "DATABASE TYPE ID [JSON]",
     "Start a saga, unless it was started before",
     SAGA_DETAILS, ACCEPT_CLIENT, 3, 4, cmd_saga},
    {"saga publish", "DATABASE TOPIC ID [JSON]",
     "Publish an event that starts or aborts sagas",
     SAGA_DETAILS, ACCEPT_CLIENT, 3, 4, cmd_saga},
    {"saga list", "DATABASE [STATE]",
     "List sagas: type, id, state, current step and last error",
     SAGA_LIST_DETAILS, ACCEPT_SAGA | ACCEPT(LIMIT), 1, 2, cmd_saga},
    {"saga show", "DATABASE TYPE ID",
     "Show a saga and its steps",
     SAGA_DETAILS, ACCEPT_SAGA, 3, 3, cmd_saga},
    {"saga wait", "DATABASE TYPE ID",
     "Wait until a saga ends or is parked, and print its state",
     SAGA_WAIT_DETAILS, ACCEPT_SAGA | ACCEPT(WAIT), 3, 3, cmd_saga},
    {"saga retry", "DATABASE TYPE ID",
     "Retry the failed compensation of a parked saga",
     SAGA_DETAILS, ACCEPT_CLIENT, 3, 3, cmd_saga},
    {"saga resolve", "DATABASE TYPE ID [NOTE]",
     "Mark the step of a parked saga as undone, and continue",
     SAGA_DETAILS, ACCEPT_CLIENT, 3, 4, cmd_saga},
    {"saga abort", "DATABASE TYPE ID [NOTE]",
     "Compensate a running or completed saga",
     SAGA_DETAILS, ACCEPT_CLIENT, 3, 4, cmd_saga},
    TOPIC_COMMANDS,
    {"cluster status", "URL",
     "Show the members of a cluster, with their roles and lag",
     CLUSTER_STATUS_DETAILS, ACCEPT(JSON) | ACCEPT_CLIENT, 1, 1, cmd_cluster_status},
    {"cluster remove", "URL [MEMBER]",
     "Remove a member from its cluster",
     CLUSTER_REMOVE_DETAILS, ACCEPT_CLIENT, 1, 2, cmd_cluster_remove},
    {"cluster transfer", "URL [MEMBER]",
     "Hand the leadership to another member",
     CLUSTER_TRANSFER_DETAILS, ACCEPT_CLIENT, 1, 2, cmd_cluster_transfer},
    {"cluster shards", "URL [KEYSPACE]",
     "Show the shard groups, or the shards of a keyspace",
     SHARD_LIST_DETAILS, ACCEPT(JSON) | ACCEPT_CLIENT, 1, 2, cmd_cluster_sharding},
    {"cluster create-keyspace", "URL KEYSPACE [STRATEGY]",
     "Create a sharded keyspace",
     SHARD_CREATE_DETAILS, ACCEPT_GROUP_COUNTS | ACCEPT(SHARDS), 2, 3, cmd_cluster_sharding},
    {"cluster drop-keyspace", "URL KEYSPACE",
     "Drop a sharded keyspace with its data",
     SHARD_DROP_DETAILS, ACCEPT_SHARD_CHANGE, 2, 2, cmd_cluster_sharding},
    {"cluster split", "URL KEYSPACE SHARD|KEY",
     "Split a shard in two",
     SHARD_SPLIT_DETAILS, ACCEPT_CLIENT, 3, 3, cmd_cluster_sharding},
    {"cluster move", "URL KEYSPACE SHARD GROUP",
     "Move a shard or a directory to another group",
     SHARD_MOVE_DETAILS, ACCEPT_SHARD_CHANGE, 4, 4, cmd_cluster_sharding},
    {"cluster place", "URL GROUP MEMBER...",
     "Choose the nodes of a shard group",
     SHARD_PLACE_DETAILS, ACCEPT_SHARD_CHANGE, 3, 9, cmd_cluster_sharding},
    {"cluster rebalance", "URL",
     "Spread groups over nodes, and shards over groups",
     SHARD_REBALANCE_DETAILS, ACCEPT_GROUP_COUNTS, 1, 1, cmd_cluster_sharding},
    {"cluster demo", "",
     "Run a cluster of three nodes on this machine",
     CLUSTER_DEMO_DETAILS, 0, 0, 0, cmd_cluster_demo},
    {"sync enable", "DATABASE KEYSPACE...",
     "Record the edits of keyspaces, so that copies can be synced",
     SYNC_ENABLE_DETAILS, ACCEPT(POLICY) | ACCEPT_SYNC, 2, ARGS_MAX, cmd_sync_enable},
    {"sync status", "DATABASE",
     "List the synced keyspaces",
     NULL, ACCEPT(JSON) | ACCEPT_SYNC, 1, 1, cmd_sync_status},
    {"sync conflicts", "DATABASE KEYSPACE",
     "List the keys that have siblings",
     SYNC_CONFLICTS_DETAILS, ACCEPT(JSON) | ACCEPT(HEX) | ACCEPT_SYNC, 2, 2, cmd_sync_conflicts},
    {"sync resolve", "DATABASE KEYSPACE KEY [VALUE]",
     "Replace the siblings of a key",
     SYNC_RESOLVE_DETAILS, ACCEPT(PICK) | ACCEPT(DELETE) | ACCEPT(HEX) | ACCEPT_SYNC, 3, 4,
     cmd_sync_resolve},
    {"sync disable", "DATABASE KEYSPACE",
     "Stop recording the edits of a keyspace",
     SYNC_DISABLE_DETAILS, ACCEPT_SYNC, 2, 2, cmd_sync_disable},
    /* The first match wins, so this follows its subcommands. */
    {"sync", "A B [KEYSPACE...]",
     "Reconcile two files or servers that were edited separately",
     SYNC_DETAILS, ACCEPT(POLICY) | ACCEPT(JSON) | ACCEPT(TOKEN_FILE_B) | ACCEPT_SYNC, 2, ARGS_MAX,
     cmd_sync},
    {"replica status", "URL",
     "Show a server's role in replication, and the lag of replicas",
     REPLICA_STATUS_DETAILS, ACCEPT(JSON) | ACCEPT_CLIENT, 1, 1, cmd_replica_status},
    {"replica promote", "URL",
     "Make a read replica the primary, and fence the old one",
     REPLICA_PROMOTE_DETAILS, ACCEPT(JSON) | ACCEPT(FORCE) | ACCEPT_CLIENT, 1, 1,
     cmd_replica_promote},
    {"replica remove", "URL NAME",
     "Make a primary forget a replica that is gone",
     REPLICA_REMOVE_DETAILS, ACCEPT(JSON) | ACCEPT_CLIENT, 2, 2, cmd_replica_remove},
    {"replica detach", "FILE",
     "Make the file of a replica or a cluster's member writable",
     REPLICA_DETACH_DETAILS, 0, 1, 1, cmd_replica_detach},
    {"backup", "FILE TARGET",
     "Write a consistent copy of a database to a new file",
     NULL, ACCEPT(JSON) | ACCEPT_READING | ACCEPT(SNAPSHOT), 2, 2, cmd_backup},
    {"restore", "BACKUP FILE",
     "Verify a backup, copy it to FILE, and verify the copy",
     restore_details, ACCEPT(FORCE) | ACCEPT(ARCHIVE) | ACCEPT(LOG) | ACCEPT(UNTIL) | ACCEPT(JSON),
     2, 2, cmd_restore},
    {"recover", "FILE NEW",
     "Copy all that is readable in a damaged database to a new file",
     RECOVER_DETAILS, ACCEPT(JSON) | ACCEPT(CACHE), 2, 2, cmd_recover},
    {"archive list", "URL",
     "List what an archive in an object store can restore",
     ARCHIVE_LIST_DETAILS, ACCEPT(JSON), 1, 1, cmd_archive_list},
    {"bench", "[DIR]",
     "Benchmark a temporary database (about 20 seconds)",
     bench_details, ACCEPT(NUM) | ACCEPT(VALUE_SIZE) | ACCEPT(CACHE) | ACCEPT(JSON), 0, 1,
     cmd_bench},
    {"check", "FILE",
     "Verify the integrity of a closed database",
     "Verifies every byte in use, and the records and indexes of each kind of data. Prints\n"
     "\"sound\" and a summary, or lists each problem and exits with status 1.",
     ACCEPT(JSON) | ACCEPT(CACHE) | ACCEPT(BACKEND), 1, 1, cmd_check},
    {"kinds", "[FILE [KIND]]",
     "List a database's tables, keyspaces, queues and other data by kind",
     "Without FILE, lists all kinds of data, and which ways of copying hold them.\n"
     "--delete removes all data of one KIND, for example the tokens from a copy.",
     ACCEPT(JSON) | ACCEPT(DELETE) | ACCEPT_OPENING, 0, 2, cmd_kinds},
    {"stat", "FILE [KEYSPACE]",
     "Print statistics for the database or one keyspace",
     NULL, ACCEPT(JSON) | ACCEPT_READING, 1, 2, cmd_stat},
    {"checkpoint", "FILE",
     "Recover if needed, and write the log into the database file",
     NULL, ACCEPT(JSON) | (ACCEPT_READING & ~ACCEPT(READONLY)), 1, 1, cmd_checkpoint},
    {"vacuum", "FILE",
     "Return free space to the file system",
     NULL, ACCEPT(HOLES) | ACCEPT(JSON) | (ACCEPT_READING & ~ACCEPT(READONLY)), 1, 1, cmd_vacuum},
    {"compact", "FILE KEYSPACE",
     "Compact an LSM keyspace into one sorted run for faster reads",
     NULL, ACCEPT(JSON) | (ACCEPT_READING & ~ACCEPT(READONLY)), 2, 2, cmd_compact},
    {"snapshot make", "FILE NAME",
     "Create a persistent named snapshot",
     snapshot_details, ACCEPT(JSON) | (ACCEPT_READING & ~ACCEPT(READONLY)), 2, 2,
     cmd_snapshot_make},
    {"snapshot list", "FILE",
     "List snapshots: name, creation time and last commit",
     NULL, ACCEPT(JSON) | ACCEPT_READING, 1, 1, cmd_snapshot_list},
    {"snapshot drop", "FILE NAME",
     "Drop a snapshot and free the space that only it uses",
     NULL, ACCEPT(JSON) | (ACCEPT_READING & ~ACCEPT(READONLY)), 2, 2, cmd_snapshot_drop},
    {"rados takeover", "URL",
     "Fence the owner of a database in Ceph, and recover the database",
     rados_details, ACCEPT_READING & ~ACCEPT(READONLY), 1, 1, cmd_rados_takeover},
    {"rados delete", "URL",
     "Delete a database in Ceph; with --force, even while it is open",
     rados_details, ACCEPT(FORCE), 1, 1, cmd_rados_delete},
    {"expire", "FILE",
     "Remove expired values from the file",
     NULL, ACCEPT(LIMIT) | ACCEPT(JSON) | (ACCEPT_READING & ~ACCEPT(READONLY)), 1, 1, cmd_expire},
    {"demo", "[DIR]", "Run a short tour: SQL, each data model, and crash recovery",
     "The tour works in a temporary directory and removes it. With DIR, it creates that directory\n"
     "and keeps the database there. It reads the data of the Debian packages unicode-data,\n"
     "tzdata and wamerican-insane from /usr/share or $SDB_DEMO_DATA, and generates data if they\n"
     "are absent.",
     0, 0, 1, cmd_demo},
    {"version", "", "Print the version", NULL, ACCEPT(JSON), 0, 0, cmd_version},
    {"help", "[COMMAND]", "List the commands, or describe one", NULL, 0, 0, 2, cmd_help},
    {NULL, NULL, NULL, NULL, 0, 0, 0, NULL},
};
/* clang-format on */

_Static_assert(sizeof commands / sizeof *commands <= MAX_COMMANDS, "raise MAX_COMMANDS");

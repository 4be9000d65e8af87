/* SPDX-License-Identifier: Apache-2.0 */
/* command_table.c: the subcommands that every build has, with their options and help. */
#include "tools/commands/cmd_recover.h"
#include "tools/commands/cmd_rekey.h"
#include "tools/commands/cmd_standardize.h"
#include "tools/commands/cmd_upgrade.h"
#include "tools/commands/commands.h"
#include "tools/common/tool_feature.h"

#define ACCEPT_BYTES (ACCEPT(HEX) | ACCEPT(BASE64) | ACCEPT(TUPLE))

static const char bytes_details[] =
    "KEY and VALUE are literal text. @NAME reads raw bytes from a file, and - from standard\n"
    "input; @@x is the text @x. Put -- before a KEY that starts with a dash.";
static const char import_details[] =
    "With --table NAME, loads CSV, TSV, JSON, JSON Lines, xlsx or Parquet into a table. A new\n"
    "table gets inferred types; an existing one is appended to, by column name. The separator,\n"
    "encoding, compression and header are detected and reported; options override each guess.\n"
    "With --collection NAME, loads JSON or JSON Lines as documents.\n"
    "With --nodes and --edges, and no SOURCE, loads a graph from CSV files or edge lists.\n"
    "InfluxDB line protocol (.lp, .line, --format influx) fills a series table per measurement.\n"
    "Otherwise a keyspace is filled. Its format comes from --format or the extension of SOURCE\n"
    "(.csv .tsv .json .jsonl .ndjson .txt .dump .sqlite .db). SOURCE - is standard input.\n"
    "FILE may be the URL of a server, except for graphs, dumps and SQLite files.\n"
    "SOURCE may be s3://BUCKET/KEY; the AWS_* environment variables select the store.\n"
    "SOURCE redis://HOST[:PORT][/DATABASE] or rediss:// copies the keys of a running Redis.\n"
    "  csv, tsv  The first row names the columns. The key is the --key column (default: the\n"
    "            first). The value is the --value column, or a JSON object of the others.\n"
    "  jsonl     The key is the --key field; the value is the --value field or the whole\n"
    "            line. Without --key, lines must be in the form that export writes.\n"
    "  json      The same, for the objects of an array.\n"
    "  lines     Each line is a key; its value is the line number.\n"
    "  dump      A dump written by export. Without KEYSPACE, imports all its keyspaces.\n"
    "  sqlite    An SQLite database: tables, indexes, views and triggers. FILE is optional:\n"
    "            app.sqlite is then imported into a new app.sdb. Full-text and R*Tree\n"
    "            tables are included.\n"
    "  mdb       The output of LMDB's mdb_dump, recognized by its header. Without KEYSPACE,\n"
    "            each named database becomes a keyspace. DUPSORT entries become tuple keys.\n"
    "  mdb-print The same, trusting backslashes, which mdb_dump -p escapes from 0.9.25 on.\n"
    "  ldb       The output of RocksDB's ldb dump. Give both programs --hex.\n"
    "  ldb-scan  The output of ldb scan, which has no trailer.\n"
    "  hex       The output of sdb kv scan --hex.\n"
    "An import is atomic: a bad row is reported with its line, and nothing is imported.\n"
    "Existing keys are overwritten; among duplicate keys the last wins.\n"
    "--ttl counts from the start of writing, and overrides the keyspace's and a dump's TTLs.\n"
    "The keyspace is created if needed. Keyspaces named sql/... hold tables and need --force,\n"
    "except when a dump is restored into a database that has no tables.";
static const char export_details[] =
    "The format comes from --format or the extension of TARGET. TARGET - is standard output.\n"
    "FILE may be the URL of a server.\n"
    "TARGET may be s3://BUCKET/KEY; the AWS_* environment variables select the store.\n"
    "An export reads a consistent snapshot.\n\n"
    "--collection writes Extended JSON, as json or jsonl.\n"
    "A graph is written as graphml or dot; --graph names it, unless it is the default one.\n"
    "--table with .lp or --format influx writes InfluxDB line protocol.\n"
    "With --keep-going, those two formats leave out what they cannot hold, instead of failing:\n"
    "control characters in graphml, and rows without a metric in line protocol.\n"
    "--table and --query write csv, tsv, json, jsonl or xlsx. In csv and tsv, NULL is an empty\n"
    "cell, a blob is \\x and hex digits, and text that a spreadsheet would run as a formula gets\n"
    "a leading apostrophe, unless --raw is given. They also write parquet, whose --compression\n"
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
    "            Indexes with USING are reported and skipped. A materialized view or a\n"
    "            rollup becomes a table.\n"
    "  mdb       Input for LMDB's mdb_load, in hex; mdb-print is its printable form. Without\n"
    "            KEYSPACE, each keyspace becomes a named database.\n"
    "  ldb       Input for RocksDB's ldb load. Give both programs --hex.\n"
    "An existing file is replaced only with --force.";
static const char bench_details[] =
    "Creates a temporary database in DIR (default: the current directory). Measures sequential\n"
    "and random fills, overwrites, random reads, reads of missing keys, forward and reverse\n"
    "scans, seeks and deletes. fillsync then writes 1% of the entries, one durable commit each.\n"
    "Every result is verified. CPU time is per operation, for the whole process including\n"
    "checkpoints. A scan step counts as one operation, as does a seek plus the next 10 entries.\n"
    "\n"
    "It also takes the command lines of RocksDB's db_bench, and then prints that format:\n"
    "    sdb bench --benchmarks=fillseq,readrandom,stats --db=DIR --report=report.html\n"
    "'sdb bench --helpfull' lists those flags and the workloads.";
static const char restore_details[] =
    "For point-in-time restore, --archive replays the archived log and --log the log left by a\n"
    "crash, up to --until or the end of the log. FILE must then not exist. If commits are\n"
    "missing, the restore names them and creates nothing, unless --partial is given. It follows\n"
    "earlier restores to the history that was written last; --history selects another one.\n"
    "If a copy of the database may have written that, it fails and lists the histories.\n\n"
    "With s3://BUCKET/PREFIX as BACKUP, it restores the archive of 'sdb serve --archive' to a\n"
    "new FILE, up to --until or the newest commit. The AWS_* variables select the store.";
static const char archive_list_details[] =
    "For a folder, a row has the commits that one file wrote without a restore or a gap. Pass its\n"
    "history to 'sdb restore --history'. It leaves its parent before its first commit. DATABASE\n"
    "is a file or a backup: only its logs are listed, and an encrypted archive needs it.\n\n"
    "For s3://BUCKET/PREFIX, a row is a checkpoint and the log up to the next one. The AWS_*\n"
    "variables select the store. Contents are verified only by a restore.\n\n"
    "Times are UTC. The status is 1 if a part of a log is missing.";
static const char snapshot_details[] =
    "Old data stays in the file until the snapshot is dropped. To read a snapshot, pass\n"
    "--snapshot NAME to kv get, kv ttl, kv scan, kv count, export or backup.";

/* clang-format off */

static const struct command kv_subcommands[] = {
    {"kv get", "FILE KEYSPACE KEY",
     "Print the value of a key",
     bytes_details, ACCEPT_BYTES | ACCEPT(COUNTER) | ACCEPT(RAW) | ACCEPT(JSON) | ACCEPT_READING |
     ACCEPT(SNAPSHOT), 3, 3, cmd_kv_get},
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
     ACCEPT(COUNTER) | ACCEPT(RAW) | ACCEPT(JSON) | ACCEPT_READING | ACCEPT(SNAPSHOT), 2, 2,
     cmd_kv_scan},
    {"kv count", "FILE KEYSPACE",
     "Count entries",
     bytes_details, ACCEPT_RANGE | ACCEPT(APPROX) | ACCEPT_BYTES | ACCEPT(JSON) |
     ACCEPT_READING | ACCEPT(SNAPSHOT), 2, 2, cmd_kv_count},
    {"kv train", "FILE KEYSPACE",
     "Train a zstd dictionary, and keep it if pages shrink",
     NULL, ACCEPT(REWRITE) | ACCEPT(JSON) | (ACCEPT_READING & ~ACCEPT(READONLY)), 2, 2,
     cmd_kv_train},
    {"standardize", "FILE [TABLE]",
     "Convert a table or a whole file to the standard dialect",
     STANDARDIZE_DETAILS, ACCEPT(JSON) | (ACCEPT_READING & ~ACCEPT(READONLY)), 1, 2,
     cmd_standardize},
    {0},
};

const struct tool_feature tool_feature_kv = {
    .commands = kv_subcommands,
    .group = HELP_DATA,
};

static const struct command transfer_subcommands[] = {
    {"import", "FILE [KEYSPACE] SOURCE",
     "Import CSV, JSON, xlsx or Parquet into a table; or a dump or an SQLite file",
     import_details, ACCEPT_IMPORT | ACCEPT_OPENING | ACCEPT_CLIENT, 1, 3,
     cmd_import_any},
    {"export", "FILE [KEYSPACE] TARGET",
     "Export a table, a query, a keyspace or the whole database",
     export_details,
     ACCEPT_EXPORT | ACCEPT_READING | ACCEPT(SNAPSHOT) | ACCEPT(KEEP_GOING) | ACCEPT_CLIENT, 2, 3,
     cmd_export_any},
    {"encrypt", "FILE",
     "Encrypt a database",
     ENCRYPT_DETAILS, ACCEPT(JSON) | ACCEPT_FILE, 1, 1, cmd_encrypt},
    {"decrypt", "FILE",
     "Replace an encrypted database with a plain one",
     NULL, ACCEPT(JSON) | ACCEPT_FILE, 1, 1, cmd_decrypt},
    {"rekey", "FILE",
     "Change the passphrase or key of an encrypted database",
     REKEY_DETAILS, ACCEPT(JSON) | ACCEPT_FILE, 1, 1, cmd_rekey},
    {"upgrade", "FILE",
     "Migrate the tables of an earlier release to the current format",
     UPGRADE_DETAILS, ACCEPT(JSON) | (ACCEPT_READING & ~ACCEPT(READONLY)), 1, 1, cmd_upgrade},
    {0},
};

static const struct tool_option transfer_tool_options[] = {
    {"new-key-file", "FILE", "file with the new key", .commands = "rekey,cluster restore",
     .rank = 1},
    {"data-key", NULL, "also replace the data key, which rewrites the file", .commands = "rekey",
     .rank = 2},
    {"dry-run", NULL, "only list the tables that have an old format", .commands = "upgrade"},
    {"explain", NULL, "describe each old format that is found", .commands = "upgrade"},
    {"dry-run", NULL, "only list the findings", .commands = "standardize"},
    {"accept-changes", NULL, "let definitions take their standard meaning",
     .commands = "standardize"},
    {"exact-blobs", NULL, "json, jsonl of a table: distinguish blobs from text",
     .commands = "export,shell:export"},
    {"key-hex", NULL, "ldb: only the keys are in hex",
     .commands = "import,export,shell:import,shell:export", .after = OPTION_FORMAT, .rank = 1},
    {"value-hex", NULL, "ldb: only the values are in hex",
     .commands = "import,export,shell:import,shell:export", .after = OPTION_FORMAT, .rank = 2},
    {"key-order", "convert|bytewise", "mdb, ldb: keep the order of the keys, or their bytes",
     .commands = "import,shell:import", .after = OPTION_FORMAT, .rank = 3},
    {"mdb-flags", "[KEYSPACE=]FLAG,...", "mdb: database flags, such as dupsort", true,
     .commands = "export,shell:export", .after = OPTION_FORMAT, .rank = 3},
    {"mdb-named", NULL, "mdb: write KEYSPACE as a named database",
     .commands = "export,shell:export", .after = OPTION_FORMAT, .rank = 4},
    {0},
};

const struct tool_feature tool_feature_transfer = {
    .commands = transfer_subcommands,
    .group = HELP_TRANSFER,
    .options = transfer_tool_options,
};

static const struct command recovery_subcommands[] = {
    {"backup", "FILE TARGET",
     "Write a consistent copy of a database to a new file",
     "FILE may be the URL of a server, which needs an admin token. With --incremental, TARGET\n"
     "may be an earlier backup of a local FILE, and stays one complete database.\n"
     "Without --clean, the copy has whole pages, in which deleted data can remain.",
     ACCEPT(JSON) | ACCEPT_READING | ACCEPT(SNAPSHOT) | ACCEPT(INCREMENTAL) | ACCEPT(CLEAN) |
     ACCEPT(PARTIAL) | ACCEPT_CLIENT, 2, 2, cmd_backup},
    {"restore", "BACKUP FILE",
     "Verify a backup, copy it to FILE, and verify the copy",
     restore_details, ACCEPT(FORCE) | ACCEPT(ARCHIVE) | ACCEPT(LOG) | ACCEPT(UNTIL) | ACCEPT(JSON) |
     ACCEPT(HISTORY) | ACCEPT(PARTIAL) | ACCEPT_FILE, 2, 2, cmd_restore},
    {"recover", "FILE NEW",
     "Copy all that is readable in a damaged database to a new file",
     RECOVER_DETAILS, ACCEPT(JSON) | ACCEPT(CACHE) | ACCEPT_FILE, 2, 2, cmd_recover},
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
    {"archive list", "ARCHIVE [DATABASE]",
     "List the histories and commits of a log archive",
     archive_list_details, ACCEPT(JSON) | ACCEPT(KEY_FILE), 1, 2, cmd_archive_list},
    {"archive forget", "FILE",
     "Make a closed database forget its log archive",
     "Later commits are accepted without the archive, and are not archived. The archive is kept.",
     ACCEPT(JSON) | ACCEPT_FILE, 1, 1, cmd_archive_forget},
    {0},
};

static const struct tool_option recovery_tool_options[] = {
    {"commits", NULL, "list each commit of a folder, with its time", .commands = "archive list"},
    {0},
};

const struct tool_feature tool_feature_recovery = {
    .options = recovery_tool_options,
    .commands = recovery_subcommands,
    .group = HELP_RECOVERY,
};

static const struct command maintenance_subcommands[] = {
    {"check", "FILE",
     "Verify the integrity of a database",
     "Verifies every byte in use, and the records and indexes of each kind of data. Prints\n"
     "\"sound\" and a summary, or lists each problem and exits with status 1.",
     ACCEPT(JSON) | ACCEPT(CACHE) | ACCEPT_FILE, 1, 1, cmd_check},
    {"stat", "FILE [KEYSPACE]",
     "Print statistics for the database or one keyspace",
     NULL, ACCEPT(JSON) | ACCEPT_READING, 1, 2, cmd_stat},
    {"kinds", "[FILE [KIND]]",
     "List a database's tables, keyspaces, queues and other data by kind",
     "Without FILE, lists all kinds of data, and which ways of copying hold them.\n"
     "--delete removes all data of one KIND, for example the tokens from a copy.",
     ACCEPT(JSON) | ACCEPT(DELETE) | ACCEPT_OPENING, 0, 2, cmd_kinds},
    {"checkpoint", "FILE",
     "Recover if needed, and write the log into the database file",
     NULL, ACCEPT(JSON) | (ACCEPT_READING & ~ACCEPT(READONLY)), 1, 1, cmd_checkpoint},
    {"vacuum", "FILE",
     "Return free space to the file system",
     NULL, ACCEPT(HOLES) | ACCEPT(JSON) | (ACCEPT_READING & ~ACCEPT(READONLY)), 1, 1, cmd_vacuum},
    {"compact", "FILE KEYSPACE",
     "Compact an LSM keyspace into one sorted run for faster reads",
     NULL, ACCEPT(JSON) | (ACCEPT_READING & ~ACCEPT(READONLY)), 2, 2, cmd_compact},
    {"expire", "FILE",
     "Remove expired values from the file",
     NULL, ACCEPT(LIMIT) | ACCEPT(JSON) | (ACCEPT_READING & ~ACCEPT(READONLY)), 1, 1, cmd_expire},
    {0},
};

const struct tool_feature tool_feature_maintenance = {
    .commands = maintenance_subcommands,
    .group = HELP_MAINTENANCE,
};

static const struct command about_subcommands[] = {
    {"demo", "[DIR]", "Run a short tour: SQL, each data model, and crash recovery",
     "The tour works in a temporary directory and removes it. With DIR, it creates that directory\n"
     "and keeps the database there. It reads the data of the Debian packages unicode-data,\n"
     "tzdata and wamerican-insane from /usr/share or $SDB_DEMO_DATA, and generates data if they\n"
     "are absent.",
     0, 0, 1, cmd_demo},
    {"bench", "[DIR]",
     "Benchmark a temporary database (about 20 seconds)",
     bench_details, ACCEPT(NUM) | ACCEPT(VALUE_SIZE) | ACCEPT(CACHE) | ACCEPT(JSON), 0, 1,
     cmd_bench},
    {"version", "", "Print the version", NULL, ACCEPT(JSON), 0, 0, cmd_version},
    {"help", "[COMMAND]", "List the commands, or describe one", NULL, 0, 0, 2, cmd_help},
    {0},
};

const struct tool_feature tool_feature_about = {
    .commands = about_subcommands,
    .group = HELP_ABOUT,
};
/* clang-format on */

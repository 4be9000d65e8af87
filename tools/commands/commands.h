/* SPDX-License-Identifier: Apache-2.0 */
/*
 * commands.h: the subcommands of sdb, and what they share with the shell's dot commands.
 */
#ifndef SDB_TOOLS_COMMANDS_H
#define SDB_TOOLS_COMMANDS_H

#include <sdb/kinds.h>

#include "tools/common/args.h"
#include "tools/common/import_options.h"
#include "tools/common/tool_feature.h"
#include "tools/output/render.h"

/* Each opens the database, works, and closes it. */
int cmd_kv_get(struct tool *tool, const struct args *args);
int cmd_kv_put(struct tool *tool, const struct args *args);
int cmd_kv_merge(struct tool *tool, const struct args *args);
int cmd_kv_del(struct tool *tool, const struct args *args);
int cmd_kv_delrange(struct tool *tool, const struct args *args);
int cmd_kv_scan(struct tool *tool, const struct args *args);
int cmd_kv_count(struct tool *tool, const struct args *args);
int cmd_kv_train(struct tool *tool, const struct args *args);
int cmd_kv_ttl(struct tool *tool, const struct args *args);
int cmd_kv_explain(struct tool *tool, const struct args *args);
int cmd_import_any(struct tool *tool, const struct args *args);
int cmd_export_any(struct tool *tool, const struct args *args);
/* Those two, or cmd_backup, for the URL of a server. */
int transfer_with_server(struct tool *tool, const struct args *args);
/* These two are for keyspaces, dumps and SQLite files. */
int cmd_import(struct tool *tool, const struct args *args);
int cmd_export(struct tool *tool, const struct args *args);
int cmd_backup(struct tool *tool, const struct args *args);
int cmd_archive_forget(struct tool *tool, const struct args *args);
int cmd_archive_list(struct tool *tool, const struct args *args);
int cmd_restore(struct tool *tool, const struct args *args);
int cmd_bench(struct tool *tool, const struct args *args);
/* Whether the words have an option that `command` lacks; cmd_bench_flags then runs them. */
bool cmd_bench_has_flags(const struct command *command, const struct word *words, size_t count);
int cmd_bench_flags(struct tool *tool, const struct word *words, size_t count);
int cmd_check(struct tool *tool, const struct args *args);
int cmd_kinds(struct tool *tool, const struct args *args);
int cmd_stat(struct tool *tool, const struct args *args);
int cmd_checkpoint(struct tool *tool, const struct args *args);
int cmd_vacuum(struct tool *tool, const struct args *args);
int cmd_compact(struct tool *tool, const struct args *args);
int cmd_snapshot_make(struct tool *tool, const struct args *args);
int cmd_snapshot_list(struct tool *tool, const struct args *args);
int cmd_snapshot_drop(struct tool *tool, const struct args *args);
int cmd_expire(struct tool *tool, const struct args *args);
int cmd_demo(struct tool *tool, const struct args *args);
int cmd_version(struct tool *tool, const struct args *args);
int cmd_help(struct tool *tool, const struct args *args);

/* ---- on an open database, for the shell too ----------------------------------------------- */

#define ACCEPT_IMPORT                                                                              \
    (ACCEPT(FORMAT) | ACCEPT(KEY) | ACCEPT(VALUE) | ACCEPT(TABLE) | ACCEPT(NO_HEADER) |            \
     ACCEPT_DIALECT | ACCEPT_TYPING | ACCEPT(HEX) |                                                \
     ACCEPT(KEEP_GOING) | ACCEPT(BATCH) | ACCEPT(BULK) | ACCEPT(PROGRESS_FD) |                     \
     ACCEPT(COMPRESSION) | ACCEPT(ENGINE) | ACCEPT(TTL) | ACCEPT(FORCE) | ACCEPT(JSON))
#define ACCEPT_EXPORT                                                                              \
    (ACCEPT(FORMAT) | ACCEPT(KEY) | ACCEPT(SEPARATOR) | ACCEPT(NO_HEADER) | ACCEPT(COLUMNS) |      \
     ACCEPT(SQLITE) | ACCEPT(DOCUMENTS) | ACCEPT(FORCE) | ACCEPT(JSON) | ACCEPT(TABLE) |           \
     ACCEPT(QUERY) | ACCEPT(RAW) | ACCEPT(GUARD) | ACCEPT(COMPRESSION) | ACCEPT(HEX) |             \
     ACCEPT(PARTIAL))

/*
 * keyspace NULL: those that the dump names. *db NULL: tool->path is opened into it, once the source
 * was found good.
 */
int import_into(struct tool *tool, sdb_db **db, const struct args *args, const char *keyspace,
                const char *source);
/* Takes the place of the database in an import of text into one keyspace. Both print errors. */
struct import_sink {
    /* `expiry_ms` is NULL for the keyspace's default. */
    int (*put)(void *context, sdb_slice key, sdb_slice value, const uint64_t *expiry_ms);
    int (*commit)(void *context, bool *out_is_unknown);
    void *context;
};
int import_into_sink(struct tool *tool, const struct import_sink *sink, const struct args *args,
                     const char *keyspace, const char *source);
/* keyspace NULL: all of them, into a dump. */
int export_from(struct tool *tool, sdb_db *db, const struct args *args, const char *keyspace,
                const char *target);
/* `table` NULL: the result of --query. */
int export_table(struct tool *tool, sdb_db *db, const struct args *args, const char *table,
                 const char *target);
/* Replaces *separator if --separator was given. */
int export_separator(const struct tool *tool, const struct args *args, char *separator);
/* Verifies `backup`, and replaces `file` by a verified copy of it. */
int restore_file(struct tool *tool, const char *backup, const char *file, bool force);
/* cmd_restore where options ask for more than the backup. */
int restore_forward(struct tool *tool, const struct args *args);
/* Reads a time for --until, in Unix milliseconds. False if it is malformed or ambiguous. */
bool restore_read_time(const char *text, uint64_t *out_ms);
int backup_to(struct tool *tool, sdb_db *db, const char *target, bool json);
void backup_report(const char *target, uint64_t bytes, double seconds, bool json);
/* Syncs the folder that holds `path`, so that its names are on disk. */
void backup_sync_folder(const char *path);
/* Makes (or drops) a snapshot, and says so. */
int snapshot_change(struct tool *tool, sdb_db *db, const char *name, bool make, bool json);
int snapshot_list(struct tool *tool, sdb_db *db, enum render_mode mode);
/* Bytes that a file takes on the disk; 0 if the path names no local file. */
uint64_t bytes_on_disk(const char *path);
/* Prints the counters of a database. */
int stat_show(struct tool *tool, sdb_db *db, enum render_mode mode);
/* Prints how a keyspace is stored. */
int keyspace_show(struct tool *tool, sdb_db *db, const char *name, bool json);
/* Prints what each part of a keyspace says to a read of a key. */
int explain_show(const struct tool *tool, sdb_keyspace *keyspace, sdb_slice key,
                 enum render_mode mode);
/* Merges all of a keyspace, and says how long it took. */
int compact_show(struct tool *tool, sdb_db *db, const char *name, bool json);
/* Removes what has expired, at most --limit, and prints how much it was. */
int expire_show(const struct tool *tool, sdb_db *db, const struct args *args, bool json);
/* Checks an open database, or with db NULL the closed file tool->path, and prints the outcome. */
int check_show(struct tool *tool, sdb_db *db, bool json);
/* Verifies the contents of each kind of data. SDB_CORRUPT: it reported a problem. */
sdb_status kinds_check(sdb_db *db, sdb_problem_fn report, void *context);
/* What VACUUM does, with progress. */
sdb_status kinds_vacuum(sdb_db *db, sdb_progress_fn progress, void *context);
/* Fails if a copy would lack sharded keyspaces or object drives, unless `args` has --partial. */
int kinds_require_whole(const struct tool *tool, sdb_db *db, const struct args *args);
/* Warns of each kind of data that a finished copy lacks. */
int kinds_report_omitted(const struct tool *tool, sdb_db *db, sdb_copy_format format);
/* The sdb_omission_fn that prints such a warning. `context` is NULL, or a word for the copy. */
void kinds_note_omission(void *context, const char *message);

#endif

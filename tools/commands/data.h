/* SPDX-License-Identifier: Apache-2.0 */
/*
 * data.h: reading and changing entries, as `sdb kv` and the shell both do it.
 *
 * The functions say what went wrong and return an exit status.
 */
#ifndef SDB_TOOLS_DATA_H
#define SDB_TOOLS_DATA_H

#include "tools/commands/data_form.h"
#include "tools/output/render.h"

/* Which entries, and how they are shown. Zero-initialise. */
struct data_view {
    sdb_range range;
    sdb_slice lower, upper; /* what range.lower and range.upper point to */
    bool reverse;
    bool keys_only;
    uint64_t limit; /* 0 entries is a limit too: see `limited` */
    bool limited;
    struct data_forms forms;
    enum render_mode mode;
};

extern const struct render_column data_columns[2]; /* key, value */

/*
 * Returns STATUS_FAILED, after a message, for a leaderless keyspace; the library refuses a sharded
 * one. If the file also has a local keyspace of that name, it only warns.
 */
int data_check_local(const struct tool *tool, sdb_db *db, const char *name);
/* Opens a keyspace. If it is not there: STATUS_FAILED, with the name that may have been meant. */
int data_keyspace(const struct tool *tool, sdb_db *db, const char *name,
                  sdb_keyspace **out_keyspace);
/* Whether a keyspace belongs to SQL: its schema, settings, tables and indexes. */
bool data_is_sql_keyspace(const char *name);
/* Returns STATUS_FAILED, after a message, for a keyspace of SQL unless --force was given. */
int data_check_writable(const struct tool *tool, const struct args *args, const char *name);
/* The options of a keyspace that is made, from --compression and --engine. */
int data_keyspace_options(const struct tool *tool, const struct args *args,
                          sdb_keyspace_options *out_options);
/* "btree", "lsm", as --engine has it. */
const char *data_engine(sdb_engine engine);
/* "lz4", "zstd:3". Valid until the next call. */
const char *data_compression(const sdb_keyspace_stats *stats);
/* Puts the keyspace after `name` ("": the first of all) in its place. False after the last. */
bool data_next_keyspace(sdb_db *db, char name[SDB_KEYSPACE_NAME_MAX + 1]);
/* Says that `key`, which was given in `form`, is not there. Always STATUS_FAILED. */
int data_not_found(const struct tool *tool, enum data_form form, sdb_slice key,
                   const char *keyspace);

/* The number of a merge operator; 0, after it was said: there is none of that name. */
unsigned data_merge_operator(const struct tool *tool, const char *name);
/*
 * Merges, with an operator by its name. The operand of add is a number in decimal if `as_text`,
 * otherwise its 8 bytes; that of union is one element.
 */
int data_merge(const struct tool *tool, sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key,
               const char *merge_operator, sdb_slice operand, bool as_text);

/* Trains a dictionary, and says what it is worth. STATUS_FAILED if it is worth nothing. */
int data_train(struct tool *tool, sdb_keyspace *keyspace, const struct args *args, bool json);

/* Prints one row, with `text` as scratch space. It returns what render_row does. */
bool data_row(struct render *render, struct data_forms forms, struct bytebuf *text, sdb_slice key,
              sdb_slice value);
/* Prints the entries of a view. STATUS_FAILED also when interrupted. */
int data_scan(const struct tool *tool, sdb_txn *txn, sdb_keyspace *keyspace,
              const struct data_view *view, FILE *out);
int data_count(const struct tool *tool, sdb_txn *txn, sdb_keyspace *keyspace,
               const struct data_view *view, uint64_t *out_count);

#endif

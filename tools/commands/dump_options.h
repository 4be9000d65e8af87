/* SPDX-License-Identifier: Apache-2.0 */
/*
 * dump_options.h: the options of import and export for the dumps of LMDB and RocksDB.
 *
 * The functions that return an int print their own message, and return the exit status.
 */
#ifndef SDB_TOOLS_COMMANDS_DUMP_OPTIONS_H
#define SDB_TOOLS_COMMANDS_DUMP_OPTIONS_H

#include "tools/common/args.h"
#include "tools/formats/rows.h"

/* Refuses those options that do not apply to `format`; with FORMAT_NONE, all of them. */
int dump_options_check(const struct tool *tool, const struct args *args, enum rows_format format);

/*
 * For an import without --format: sets config->format to FORMAT_MDB if the source is a file with
 * mdb_dump's header. A pipe of unknown format can be examined only once it is open, so it also gets
 * FORMAT_MDB, and the result is true: the caller must then confirm that with rows_input_is_mdb.
 */
bool dump_options_detect(const struct args *args, const char *source, struct rows_config *config);

/* Sets config->text. */
int dump_options_for_import(const struct tool *tool, const struct args *args, const char *keyspace,
                            struct rows_config *config);

/* Prepares the writer, and checks --mdb-flags against the database. `keyspace` may be NULL. */
int dump_options_for_export(const struct tool *tool, const struct args *args, sdb_db *db,
                            const char *keyspace, enum rows_format format,
                            struct text_dump_writer *out_writer);
/* Whether --mdb-flags says anything of a keyspace, if only "none". */
bool dump_options_has_mdb_flags(const struct args *args, const char *keyspace);
/* The flags that --mdb-flags gives to a keyspace. */
unsigned dump_options_mdb_flags(const struct args *args, const char *keyspace);

#endif

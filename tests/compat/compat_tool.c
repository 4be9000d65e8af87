/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compat_tool.c: writes, lists and changes the files of the compatibility tests (see README.md).
 * It reads its SQL scripts from the current folder.
 */
#include "tests/compat/compat.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sdb/sequence.h>

static const char usage[] =
    "usage: compat_tool generate clean|crashed|crashed-lz4|backup|filters\n"
    "       compat_tool generate models|crashed-encrypted\n"
    "       compat_tool list DATABASE      print the full contents\n"
    "       compat_tool recover DATABASE   print the number of commits replayed from the log\n"
    "       compat_tool change DATABASE    write to every keyspace and run change.sql\n"
    "       compat_tool list-models DATABASE     print the results of models_queries.sql\n"
    "       compat_tool change-models DATABASE   run models_change.sql\n"
    "       compat_tool filter FILE        print the answers of a serialized filter\n"
    "       compat_tool restore BACKUP ARCHIVE DATABASE COMMIT      COMMIT 0: to the end\n";

void compat_fail(const char *what, const char *why)
{
    (void)fprintf(stderr, "compat_tool: %s: %s\n", what, why);
    exit(1);
}

void compat_must(sdb_status status, const char *call)
{
    if (status != SDB_OK) compat_fail(call, status < 0 ? sdb_errmsg() : sdb_status_name(status));
}

static sdb_status prepend(void *context, const sdb_slice *old_value, const sdb_slice *operand,
                          sdb_merge_result *result)
{
    sdb_status status = sdb_merge_emit(result, operand->data, operand->size);

    (void)context;
    if (status != SDB_OK || !old_value) return status;
    return sdb_merge_emit(result, old_value->data, old_value->size);
}

sdb_options compat_options(void)
{
    static const sdb_merge_operator operators[] = {{MERGE_PREPEND, prepend, NULL}};
    sdb_options options = SDB_OPTIONS_INIT;

    options.cache_bytes = UINT64_C(16) << 20;
    options.merge_operators = operators;
    options.merge_operator_count = 1;
    return options;
}

const sdb_encryption_key *compat_key(const char *path)
{
    static sdb_encryption_key *key;

    if (!strstr(path, "encrypted")) return NULL;
    if (!key) MUST(sdb_encryption_key_from_file("encrypted.key", &key));
    return key;
}

sdb_keyspace *compat_keyspace(sdb_db *db, const char *name)
{
    sdb_keyspace *keyspace = NULL;

    MUST(sdb_keyspace_open(db, name, SDB_KEYSPACE_MUST_EXIST, &keyspace));
    return keyspace;
}

char *compat_read_file(const char *path, size_t *out_size)
{
    FILE *file = fopen(path, "rb");
    long size = file && fseek(file, 0, SEEK_END) == 0 ? ftell(file) : -1;
    char *bytes = size >= 0 ? calloc((size_t)size + 1, 1) : NULL;

    if (!bytes || fseek(file, 0, SEEK_SET) != 0 ||
        fread(bytes, 1, (size_t)size, file) != (size_t)size)
        compat_fail(path, "cannot read the file");
    compat_close_file(file);
    *out_size = (size_t)size;
    return bytes;
}

FILE *compat_create_file(const char *path)
{
    FILE *file = fopen(path, "wb");

    if (!file) compat_fail(path, "cannot create the file");
    return file;
}

void compat_close_file(FILE *file)
{
    if (ferror(file) || fclose(file) != 0) compat_fail("closing a file", "I/O error");
}

static void change_keyspace(sdb_db *db, sdb_keyspace *keyspace)
{
    sdb_txn *txn = NULL;
    sdb_cursor *cursor = NULL;
    sdb_slice key;
    sdb_status status;

    MUST(sdb_txn_begin(db, SDB_TXN_WRITE, &txn));
    MUST(sdb_cursor_open(txn, keyspace, NULL, &cursor));
    status = sdb_cursor_first(cursor, &key, NULL);
    if (status != SDB_END) {
        MUST(status);
        MUST(sdb_del(txn, keyspace, key));
    }
    sdb_cursor_close(cursor);
    MUST(sdb_put_expiring(txn, keyspace, compat_text("later"), compat_text("put"), FAR_EXPIRY_MS));
    MUST(sdb_merge(txn, keyspace, SDB_MERGE_APPEND, compat_text("later"), compat_text("+merged")));
    MUST(sdb_txn_commit(txn));
    MUST(sdb_compact(keyspace, 0, NULL, NULL));
}

/* Every release's archive records the result of this function, so its writes must not change. */
static void change(sdb_db *db)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1], previous[sizeof name];
    sdb_sequence *sequence = NULL;
    uint64_t number = 0;
    sdb_status status;

    MUST(sdb_sequence_open(compat_keyspace(db, "counters"), compat_text("sequence"), 0, &sequence));
    MUST(sdb_sequence_next(sequence, &number));
    sdb_sequence_close(sequence);
    printf("sequence %" PRIu64 "\n", number);
    for (const char *after = NULL; (status = sdb_keyspace_next(db, after, name)) != SDB_END;
         after = memcpy(previous, name, sizeof name)) {
        MUST(status);
        if (strncmp(name, "sql/", 4) != 0) change_keyspace(db, compat_keyspace(db, name));
    }
    compat_run_sql(db, "change.sql", "change", stdout);
}

static void list(sdb_db *db) { compat_list(db, stdout); }

static void list_models(sdb_db *db) { compat_run_sql(db, "models_queries.sql", "main", stdout); }

static void change_models(sdb_db *db) { compat_run_sql(db, "models_change.sql", "change", stdout); }

static void print_recovered(sdb_db *db)
{
    sdb_stats stats = {.size = sizeof stats};

    MUST(sdb_stat(db, &stats));
    printf("%" PRIu64 "\n", stats.recovered_commits);
}

static void with_database(const char *path, void (*fn)(sdb_db *db))
{
    sdb_options options = compat_options();
    sdb_db *db = NULL;

    options.flags = SDB_OPEN_MUST_EXIST;
    options.encryption_key = compat_key(path);
    options.durability = SDB_DURABILITY_NONE;
    MUST(sdb_open(path, &options, &db));
    fn(db);
    MUST(sdb_close(db));
}

static void restore(const char *backup, const char *archive, const char *path, const char *commit)
{
    const sdb_options common = compat_options();
    const sdb_restore_options options = {.size = sizeof options,
                                         .archive_folder = archive,
                                         .until_commit = strtoull(commit, NULL, 10),
                                         .cache_bytes = common.cache_bytes,
                                         .merge_operators = common.merge_operators,
                                         .merge_operator_count = common.merge_operator_count};

    MUST(sdb_restore(backup, path, &options, NULL));
}

int main(int argc, char **argv)
{
    const char *command = argc == 3 ? argv[1] : "";

    if (argc == 6 && strcmp(argv[1], "restore") == 0) restore(argv[2], argv[3], argv[4], argv[5]);
    else if (strcmp(command, "generate") == 0) compat_generate(argv[2]);
    else if (strcmp(command, "list") == 0) with_database(argv[2], list);
    else if (strcmp(command, "recover") == 0) with_database(argv[2], print_recovered);
    else if (strcmp(command, "change") == 0) with_database(argv[2], change);
    else if (strcmp(command, "list-models") == 0) with_database(argv[2], list_models);
    else if (strcmp(command, "change-models") == 0) with_database(argv[2], change_models);
    else if (strcmp(command, "filter") == 0) compat_list_filter(argv[2], stdout);
    else {
        (void)fputs(usage, stderr);
        return 2;
    }
    compat_close_file(stdout);
    return 0;
}

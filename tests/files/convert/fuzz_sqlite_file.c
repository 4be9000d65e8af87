/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_sqlite_file.c: any bytes as a SQLite file, which is copied or refused.
 *
 * What follows the text "--sidecar--" in the input is both the file's -wal and its -journal.
 */
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <sdb/convert.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define REQUIRE(condition) ((condition) ? (void)0 : abort())

enum { FILES = 3, POLLS_MAX = 2000 };

/* A definition may hold an expensive expression. */
static int is_too_long(void *polls, uint64_t done, uint64_t total)
{
    REQUIRE(done <= total);
    return ++*(unsigned *)polls > POLLS_MAX;
}

static void write_file(const char *path, const uint8_t *data, size_t size)
{
    FILE *file = fopen(path, "wb");

    REQUIRE(file && (!size || fwrite(data, 1, size, file) == size) && fclose(file) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char mark[] = "--sidecar--", *const suffixes[FILES] = {"", "-wal", "-journal"};
    const uint8_t *end = data + size, *split = size ? memmem(data, size, mark, strlen(mark)) : NULL;
    const char *folder = getenv("TMPDIR");
    unsigned polls = 0;
    const sdb_convert_options options = {sizeof options, SDB_CONVERT_SKIP_UNSUPPORTED, is_too_long,
                                         NULL, &polls};
    sdb_options memory = SDB_OPTIONS_INIT;
    char paths[FILES][4096];
    sdb_status status;
    sdb_db *db;

    for (int i = 0; i < FILES; i++) {
        const uint8_t *begin = !i ? data : split ? split + strlen(mark) : end;

        (void)snprintf(paths[i], sizeof paths[i], "%s/sdb-fuzz-%d.db%s", folder ? folder : "/tmp",
                       (int)getpid(), suffixes[i]);
        write_file(paths[i], begin, (size_t)((!i && split ? split : end) - begin));
    }
    memory.flags = SDB_OPEN_NO_THREADS;
    REQUIRE(sdb_open(":memory:", &memory, &db) == SDB_OK);
    status = sdb_convert_into(paths[0], db, &options);
    REQUIRE(status <= SDB_OK && (status == SDB_OK || *sdb_errmsg()));
    REQUIRE(sdb_close(db) == SDB_OK);
    for (int i = 0; i < FILES; i++) REQUIRE(unlink(paths[i]) == 0);
    return 0;
}

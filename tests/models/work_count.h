/* SPDX-License-Identifier: Apache-2.0 */
/* work_count.h: a database in memory that counts allocated bytes and calls of the progress hook. */
#ifndef SDB_TESTS_MODELS_WORK_COUNT_H
#define SDB_TESTS_MODELS_WORK_COUNT_H

#include <stdatomic.h>
#include <stdlib.h>

#include "tests/sql/sql_fixture.h"

struct work {
    size_t bytes, polls;
};

static _Atomic size_t work_bytes, work_polls;

static inline void *work_resize(void *context, void *memory, size_t size)
{
    (void)context;
    work_bytes += size;
    if (size) return realloc(memory, size);
    free(memory);
    return NULL;
}

static inline int work_poll(void *context)
{
    (void)context;
    work_polls++;
    return 0;
}

static inline void work_open(sdb_db **out_db, sdb_sql **out_sql)
{
    static const sdb_allocator allocator = {work_resize, NULL};
    sdb_options options = SDB_OPTIONS_INIT;

    options.allocator = &allocator;
    ck_assert_int_eq(sdb_open(":memory:", &options, out_db), SDB_OK);
    ck_assert_int_eq(sdb_sql_open(*out_db, NULL, out_sql), SDB_OK);
    sdb_sql_on_progress(*out_sql, work_poll, NULL);
}

static inline void work_close(sdb_db *database, sdb_sql *connection)
{
    sdb_sql_close(connection);
    ck_assert_int_eq(sdb_close(database), SDB_OK);
}

/* The work since the last call. */
static inline struct work work_take(void)
{
    return (struct work){atomic_exchange(&work_bytes, 0), atomic_exchange(&work_polls, 0)};
}

/* work[1] is for 10 times the input of work[0]. */
static inline void work_check_tenfold(const struct work work[2], const char *what)
{
    ck_assert_msg(work[0].bytes && work[1].bytes <= 15 * work[0].bytes &&
                      work[1].polls <= 15 * (work[0].polls + 1),
                  "%zu and %zu bytes, %zu and %zu polls: %s", work[0].bytes, work[1].bytes,
                  work[0].polls, work[1].polls, what);
}

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* optimization_setting.c: PRAGMA disabled_optimizations. */
#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/pragma/handlers.h"

/* In the order of their bits. */
static const char *const optimization_names[] = {
    "indexes", "vectors", "threads", "flattening", "pushdown", "shared_plans", "few_rows"};
enum { OPTIMIZATION_COUNT = sizeof optimization_names / sizeof *optimization_names };
_Static_assert(OPTIMIZE_ALL == (1 << OPTIMIZATION_COUNT) - 1, "each optimization has a name");

static bool is_name(const char *word, size_t size, const char *name)
{
    return size == strlen(name) && ascii_ncasecmp(word, name, size) == 0;
}

/* 0: the word names none. */
static unsigned optimizations_named(const char *word, size_t size)
{
    for (unsigned i = 0; i < OPTIMIZATION_COUNT; i++)
        if (is_name(word, size, optimization_names[i])) return 1U << i;
    return is_name(word, size, "all") ? OPTIMIZE_ALL : 0;
}

static void write_names(struct sdb_sql *sql)
{
    char *text = sql->disabled_optimization_names;
    size_t size = 0;

    *text = '\0';
    for (unsigned i = 0; i < OPTIMIZATION_COUNT; i++) {
        if (session_optimizes(sql, 1U << i)) continue;
        size += (size_t)snprintf(text + size, OPTIMIZATION_LIST_SIZE - size, "%s%s",
                                 size ? "," : "", optimization_names[i]);
        assert(size < OPTIMIZATION_LIST_SIZE);
    }
}

sdb_status sdb__set_optimizations(struct sdb_sql *sql, const struct statement *pragma)
{
    const char *list = word_of(pragma->expr);
    unsigned disabled = 0;

    if (!list) return FAIL(SDB_INVALID, "PRAGMA disabled_optimizations takes a list in quotes");
    while (*(list += strspn(list, ", "))) {
        const size_t size = strcspn(list, ", ");
        const unsigned named = optimizations_named(list, size);

        if (!named)
            return FAIL(SDB_INVALID, "unknown optimization \"%.*s\"; use all, indexes, vectors, "
                        "threads, flattening, pushdown, shared_plans or few_rows", (int)size, list);
        disabled |= named;
        list += size;
    }
    if (disabled != sql->pragmas.disabled_optimizations) session_expire_plans(sql);
    sql->pragmas.disabled_optimizations = (uint16_t)disabled;
    write_names(sql);
    return SDB_OK;
}

struct value sdb__tell_optimizations(const struct asking *a)
{
    const char *names = a->sql->disabled_optimization_names;

    return value_text(names, strlen(names));
}

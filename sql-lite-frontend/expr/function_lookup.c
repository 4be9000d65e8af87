/* SPDX-License-Identifier: Apache-2.0 */
/*
 * function_lookup.c: finds a built-in function by name, in a hash table that is filled at the first
 * use. With linear probing, functions of the same name are found in the order of their lists.
 */
#include <pthread.h>

#include "engine/base/ascii.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/expr/name_guard.h"
#include "sql-lite-frontend/parse/token.h"

enum { FUNCTION_SLOTS = 2048 };

static const struct function *function_slots[FUNCTION_SLOTS];

static const struct function *const core_lists[] = {
    sdb__functions_core, sdb__functions_text, sdb__functions_encode, sdb__functions_format,
    sdb__functions_json, sdb__functions_json_build, sdb__functions_json_edit,
    sdb__functions_json_text, sdb__functions_math, sdb__functions_decimal,
    sdb__functions_time, sdb__functions_aggregate, sdb__functions_percentile, sdb__functions_id,
    sdb__functions_traits, sdb__functions_verify};

const struct function *sdb__function_list(size_t index)
{
    const size_t core_count = sizeof core_lists / sizeof(const struct function *);

    if (index < core_count) return core_lists[index];
    for (size_t i = 0; sdb__analytic_lists[i]; i++)
        if (index-- == core_count) return sdb__analytic_lists[i];
    for (size_t i = 0; sdb__nested_lists[i]; i++)
        if (index-- == core_count) return sdb__nested_lists[i];
    EACH_FEATURE(feature)
        if ((*feature)->functions && index-- == core_count) return (*feature)->functions;
    return NULL;
}

const struct function *sdb__function_own(const struct own_function *functions, const char *name,
                                         unsigned count, bool rows, bool *out_exists)
{
    const struct function *any = NULL;

    if (functions) sdb__guard_function(name);
    for (const struct own_function *f = functions; f; f = f->next) {
        if (f->removed || !f->own.rows == rows || sdb__name_compare(f->own.name, name) != 0)
            continue;
        *out_exists = true;
        if (f->own.args == (int)count) return &f->function;
        if (f->own.args == SDB_ARGS_ANY && count <= ARGS_MOST) any = &f->function;
    }
    return any;
}

static size_t function_name_hash(const char *name)
{
    uint32_t hash = 0;

    for (; *name; name++) hash = (hash ^ (uint8_t)ascii_to_lower(*name)) * UINT32_C(0x9e3779b1);
    return hash >> 16;
}

static void fill_function_slots(void)
{
    const struct function *list;

    for (size_t i = 0; (list = sdb__function_list(i)) != NULL; i++)
        for (const struct function *f = list; f->name; f++) {
            const size_t hash = function_name_hash(f->name);
            size_t at = hash;

            for (; function_slots[at % FUNCTION_SLOTS]; at++)
                assert(at - hash < FUNCTION_SLOTS / 8); /* otherwise the table must be larger */
            function_slots[at % FUNCTION_SLOTS] = f;
        }
}

const struct function *sdb__function_find(const struct own_function *own, const char *name,
                                          unsigned count, bool *out_exists)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    const struct function *f;

    *out_exists = false;
    f = sdb__function_own(own, name, count, false, out_exists);
    if (f) return f;
    (void)pthread_once(&once, fill_function_slots);
    for (size_t at = function_name_hash(name); (f = function_slots[at % FUNCTION_SLOTS]); at++) {
        if (sdb__name_compare(f->name, name) != 0) continue;
        *out_exists = true;
        if (own && f->needs == NEEDS_CONNECTION) sdb__guard_trip();
        if (own && f->needs == NEEDS_TABLES) sdb__guard_late_tables(false);
        if (count >= (unsigned)f->least && count <= (unsigned)f->most) return f;
    }
    return NULL;
}

static bool is_listed_in(const struct function *const *lists, const struct function *function)
{
    for (size_t i = 0; lists[i]; i++)
        for (const struct function *f = lists[i]; f->name; f++)
            if (f == function) return true;
    return false;
}

bool sdb__function_is_analytic(const struct function *function)
{
    return is_listed_in(sdb__analytic_lists, function);
}

bool sdb__function_is_nested(const struct function *function)
{
    return function == &sdb__function_quantified || is_listed_in(sdb__nested_lists, function);
}

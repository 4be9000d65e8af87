/* SPDX-License-Identifier: Apache-2.0 */
/* changeset_iter.h: reads a changeset that is not trusted, from memory or from a stream. */
#ifndef SDB_SQLITE3_SESSION_CHANGESET_ITER_H
#define SDB_SQLITE3_SESSION_CHANGESET_ITER_H

#include "sql-lite-frontend/sqlite3/session/changeset.h"

struct sqlite3_changeset_iter {
    const uint8_t *data; /* the unread input that is in memory */
    size_t size;
    sqlite3_input_fn input; /* NULL: there is no more */
    void *source;
    struct change_bytes window; /* holds `data` of a stream */
    bool inverts;
    int code;                   /* the first error */
    struct change_table *table; /* with the current change, whose key is defined */
    bool has_change;
    bool is_new_table;          /* the current change is the first after a header */
    sqlite3_value **values;     /* those that the program has asked for; or NULL */
    /* For a conflict handler. */
    int conflict_type;
    const change_field *conflicting_row;
};

/* These make an iterator for sqlite3changeset_next. End it with shim_iter_done. */
static inline sqlite3_changeset_iter iter_of_bytes(int size, const void *data)
{
    return (sqlite3_changeset_iter){.data = data, .size = data && size > 0 ? (size_t)size : 0};
}

static inline sqlite3_changeset_iter iter_of_stream(sqlite3_input_fn input, void *source)
{
    return (sqlite3_changeset_iter){.input = input, .source = source};
}

void shim_iter_free_values(sqlite3_changeset_iter *iter);
/* Returns `code` if that is an error, else the iterator's own result. */
int shim_iter_done(sqlite3_changeset_iter *iter, int code);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* key_search.h: the state of one search among stored keys (stored_key.h). */
#ifndef SDB_SQL_EXEC_KEY_SEARCH_H
#define SDB_SQL_EXEC_KEY_SEARCH_H

#include "sql-lite-frontend/exec/stored_key.h"

struct label_search {
    const struct key_site *site;
    const struct part *part;
    const struct value *value;
    const sdb_allocator *allocator;
    sdb_cursor *cursor;
    struct buffer key;       /* the earlier parts, and then a candidate for this one */
    size_t part_at;          /* where that begins */
    struct buffer low, high; /* labels; empty: there is none on that side */
    struct buffer text;
};

/* Opens s->cursor on the keys that begin with s->key. */
SDB_MUST_USE sdb_status sdb__key_open_prefix(struct label_search *s);
/* Appends a text to s->key, in the order of its bytes. */
SDB_MUST_USE sdb_status sdb__key_append_text(struct label_search *s, const struct value *text);

#endif

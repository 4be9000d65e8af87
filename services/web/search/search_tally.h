/* SPDX-License-Identifier: Apache-2.0 */
/* search_tally.h: counts strings, for facets and for the words of a dictionary. */
#ifndef SDB_SERVICES_WEB_SEARCH_SEARCH_TALLY_H
#define SDB_SERVICES_WEB_SEARCH_SEARCH_TALLY_H

#include <sdb/table.h>

#include "services/web/search/search_index.h"

enum { TALLY_MAX = 200000 };

struct tally_item {
    sdb_slice text;
    uint64_t count;
    uint64_t source; /* the last one that counted */
};

/* Zero it and set arena.allocator. */
struct tally {
    struct arena arena;
    sdb_table *table;
    struct tally_item **items;
    size_t count, capacity;
};

/* Repeats from the same `source` count once, unless it is 0. SDB_LIMIT beyond TALLY_MAX strings. */
sdb_status sdb__tally_add(struct tally *tally, sdb_slice text, uint64_t count, uint64_t source);
/* By descending count, and then by text. */
void sdb__tally_sort(struct tally *tally);
/* Sorts, and writes the first items as [{"value":...,"count":...}]. */
void sdb__tally_write(struct tally *tally, uint64_t limit, struct text_writer *out);
/* Frees its memory, and leaves it empty. */
void sdb__tally_done(struct tally *tally);

#endif

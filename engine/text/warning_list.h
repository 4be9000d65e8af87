/* SPDX-License-Identifier: Apache-2.0 */
/*
 * warning_list.h: a bounded list of distinct warnings, in the order of their arrival.
 *
 * Adding never fails. Once the list is full, or memory is short, it ends with a line which says
 * that further warnings are missing.
 */
#ifndef SDB_ENGINE_TEXT_WARNING_LIST_H
#define SDB_ENGINE_TEXT_WARNING_LIST_H

#include <stdbool.h>

#include "engine/base/mem.h"

enum { WARNINGS_MAX = 100, WARNING_BYTES = 1024 };

/* Zero it, and set the allocator. */
struct warning_list {
    const sdb_allocator *allocator;
    struct buffer texts; /* each ends with a NUL */
    unsigned count;
    bool is_truncated;
};

static inline bool warnings_are_empty(const struct warning_list *list)
{
    return !list->count && !list->is_truncated;
}

/* Copies `text` as one line of UTF-8. Control characters and invalid bytes become '?'. */
void sdb__warning_clean(const char *text, char out_line[WARNING_BYTES]);

/* Returns the line by which the list has grown, `line` or the last one, or else NULL. */
const char *sdb__warnings_add(struct warning_list *list, const char *line);
/* The same, with the signature of sdb_warning_fn. */
void sdb__warnings_collect(void *list, const char *line);
/* Returns the line after `previous`, or the first one for NULL. Returns NULL after the last. */
const char *sdb__warnings_next(const struct warning_list *list, const char *previous);
/* Frees the lines. The list can be used again. */
void sdb__warnings_clear(struct warning_list *list);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* file_list.h: the files that one reader covers, and the columns that their paths give. */
#ifndef SDB_ENGINE_FORMATS_TABULAR_FILE_LIST_H
#define SDB_ENGINE_FORMATS_TABULAR_FILE_LIST_H

#include "engine/formats/tabular/hive_path.h"

enum { PATH_COLUMNS_MAX = 64 };

struct path_column {
    const char *name;
    uint8_t type;    /* an sdb_reader_type, or TYPE_INFERRED */
    bool is_filename;
    size_t two_digit_count; /* of paths whose value has two digits or is NULL */
};

struct file_list {
    struct arena arena;
    const char *pattern;
    const char **paths; /* sorted */
    size_t count, capacity;
    struct path_column columns[PATH_COLUMNS_MAX];
    unsigned column_count;
};

/*
 * Expands `path`. *out_list is NULL if that is one file and the options ask for no column from its
 * path. Otherwise the caller frees it, also after a failure.
 */
SDB_MUST_USE sdb_status sdb__file_list_open(const char *path, sdb_import_options *options,
                                            struct file_list **out_list);
void sdb__file_list_free(struct file_list *list); /* NULL is allowed */

/* Whether a column is a text key that has two digits, or is NULL, in every path. */
bool sdb__file_list_is_padded(const struct file_list *list, const char *column);

/* Sets a cell for each path column. Its text is NULL if the path of this file lacks the key. */
SDB_MUST_USE sdb_status sdb__file_list_cells(const struct file_list *list, size_t file,
                                             struct arena *arena,
                                             struct text_cell out[PATH_COLUMNS_MAX]);

#endif

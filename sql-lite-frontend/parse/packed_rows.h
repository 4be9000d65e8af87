/* SPDX-License-Identifier: Apache-2.0 */
/*
 * packed_rows.h: the rows of a long INSERT ... VALUES as arrays of values, without syntax trees.
 *
 * A literal takes about 300 bytes as a node with its list item and code, and each pass over the
 * tree visits it. So if all rows after the first TREE_ROWS consist of plain literals (literal.h),
 * the grammar does not see them. packed_values.h either inserts them as they are, or adds them
 * to the tree. Only the first pass over a text in SQLite's dialect packs rows.
 */
#ifndef SDB_SQL_PARSE_PACKED_ROWS_H
#define SDB_SQL_PARSE_PACKED_ROWS_H

#include "sql-lite-frontend/parse/parse.h"

enum { TREE_ROWS = 16 };

struct packed_block {
    struct packed_block *next;
    unsigned count;
    struct value values[]; /* `count` whole rows */
};

struct packed_rows {
    struct packed_block *first;
    unsigned width, count;
    uint32_t at, end; /* in the text */
};

/* Follows the tokens of an INSERT. Start with only `is_active` set. */
struct row_packer {
    bool is_active, is_in_values;
    unsigned depth, rows, width;
    const struct packed_rows *packed;
};

/*
 * Notes the token that was just read, after `last`. Returns true if it is the comma before rows
 * that have been packed; p->at is then after them.
 */
bool sdb__packer_note(struct row_packer *packer, struct parse *p, int code, int last);
/* Appends the rows to those of `values`, as the grammar would have. */
void sdb__packed_rows_expand(struct parse *p, const struct packed_rows *packed,
                             struct select *values);

#endif

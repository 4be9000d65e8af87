/* SPDX-License-Identifier: Apache-2.0 */
/*
 * comparisons.h: which expressions SEMANTICS_COMPARISONS has changed (semantics.h).
 *
 * It changed how a TIMESTAMP, BOOLEAN or DECIMAL meets computed text and blobs, and which of two
 * equal timestamps is chosen. A comparison with a literal, or with a column of the same kind, gives
 * what it did. The answer is part of the file format. In doubt, an entry has changed.
 */
#ifndef SDB_SQL_LEGACY_SCHEMA_COMPARISONS_H
#define SDB_SQL_LEGACY_SCHEMA_COMPARISONS_H

#include "sql-lite-frontend/parse/parse.h"

/* For the expressions of an index, or for the table's generated columns if `index_text` is NULL. */
bool sdb__comparisons_changed(const sdb_allocator *allocator, const char *table_text,
                              const char *index_text);
/*
 * Whether a generated column without a type may return a DECIMAL unchanged. That was stored as text
 * before SEMANTICS_MODIFIERS.
 */
bool sdb__generated_may_copy_decimal(const sdb_allocator *allocator, const char *table_text);
/* For the unresolved expression of one of the table's CHECK constraints. */
bool sdb__comparisons_changed_in_check(const sdb_allocator *allocator, const char *table_text,
                                       const struct expr *check);

/* One of the operands that a changed operation compares, or chooses from. */
struct compared_operand {
    struct compared_operand *next;
    const struct expr *expr;
    bool is_literal, is_computed;
    bool uses_types;     /* it has a TIMESTAMP, BOOLEAN or DECIMAL column, or a condition */
    bool uses_time;      /* it names a TIMESTAMP column */
    bool may_be_number;  /* a BOOLEAN or a DECIMAL */
    bool is_stored_time; /* it returns a TIMESTAMP column as it is spelled */
    struct code *code;   /* these two are for the caller to set */
    struct value value;
};

struct changed_operation {
    struct changed_operation *next;
    struct compared_operand *operands;
};

/* Adds the changed operations in an unresolved expression, which may be NULL, to *list. */
SDB_MUST_USE sdb_status sdb__comparisons_list(struct arena *arena, const struct definition *table,
                                              struct expr *x, struct changed_operation **list);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * corrections.h: which stored expressions SEMANTICS_MODIFIERS has really changed (semantics.h).
 *
 * semantics.c finds the corrections that are *possible* from the words of a definition, as release
 * 0.5.0 does. Here the syntax tree rules out those whose words belong to different operations, such
 * as the bucket and the comparison in SELECT time_bucket(…) … WHERE v >= 0.
 *
 * Release 0.5.0 may have written to a table without maintaining what it took to be stale. It sets
 * FEATURE_SQL_3_54 first, so the exact answer applies only to a file without that bit.
 */
#ifndef SDB_SQL_LEGACY_SCHEMA_CORRECTIONS_H
#define SDB_SQL_LEGACY_SCHEMA_CORRECTIONS_H

#include "sql-lite-frontend/parse/parse.h"

enum correction {
    CORRECTED_COMPUTED_MODIFIER = 1, /* a date modifier or format; it matters for a few values */
    CORRECTED_QUOTED_VALUE = 2,      /* a number or boolean in quotes */
    CORRECTED_BYTES_AS_TEXT = 4,     /* a vector that is cast to text, or a blob beside || */
    CORRECTED_TIME_DIFFERENCE = 8,
    CORRECTED_BUCKET = 16,
    CORRECTED_OTHER = 32             /* the syntax tree never rules these out */
};

/*
 * Those of the `possible` corrections that may apply to a table, an index or a view. For a view,
 * the answer covers only what it reads of this one table. In doubt, a correction stays.
 */
unsigned sdb__corrections_confirm(unsigned possible, const char *text, const char *table_text);

/* Whether argument `position` of a call, counted from 0, is a date modifier or a format. */
bool sdb__argument_is_modifier(const struct expr *call, unsigned position);
/* Whether release 0.4.0 lacks a modifier, or a conversion of a format, that this value may have. */
bool sdb__modifier_is_new(const struct value *value);

#endif

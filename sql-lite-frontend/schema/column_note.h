/* SPDX-License-Identifier: Apache-2.0 */
/*
 * column_note.h: what an import has found out about a column, kept in a comment before its type.
 *
 * The *shape* of a JSON column is the list or struct type that describes its documents, although
 * they lack some of its fields. An *undecided* column was empty in the first file, so later files
 * choose its type. An earlier release ignores both notes.
 */
#ifndef SDB_SQL_SCHEMA_COLUMN_NOTE_H
#define SDB_SQL_SCHEMA_COLUMN_NOTE_H

#include "engine/base/mem.h"
#include "sql-lite-frontend/parse/sql_type.h"
#include "sql-lite-frontend/parse/token.h"

struct sql_text;

#define UNDECIDED_NOTE "/* sdb:undecided */"
#define SHAPE_NOTE_START "/* sdb:shape "

/* The `places` of an undecided ANY. */
enum { PLACES_OF_UNDECIDED = 253 };
/* The flag of an undecided DECIMAL. Other types give this bit their own meanings. */
enum { DECIMAL_UNDECIDED = 128 };

static inline bool strict_is_undecided(struct strict type)
{
    return type.type == STRICT_ANY && type.places == PLACES_OF_UNDECIDED;
}

/* An undecided DECIMAL stores any text as it is given. */
static inline bool strict_is_undecided_decimal(struct strict type)
{
    return type.type == STRICT_DECIMAL && !type.precision && type.flags & DECIMAL_UNDECIDED;
}

static inline bool strict_has_note(struct strict type)
{
    return strict_is_undecided(type) || strict_is_undecided_decimal(type) ||
           (type.type == STRICT_JSON && type.nested);
}

/* The note among the blanks and comments that begin at `at`. Its size is 0 if there is none. */
struct token sdb__note_after(const char *at, const char *end);
/* The note of a column, counted from 0, in the text of a CREATE TABLE. */
struct token sdb__column_note(const char *text, unsigned position);
/* Adds what a note says to the type of its column. A note that does not apply is a mere comment. */
SDB_MUST_USE sdb_status sdb__note_apply(struct arena *owner, struct token note,
                                        struct strict *type);
/* Writes the note of a type and a blank, if it has one. */
void sdb__note_write(struct sql_text *text, struct strict type);

#endif

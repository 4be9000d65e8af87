/* SPDX-License-Identifier: Apache-2.0 */
/*
 * column_note.h: what an import has found out about a column, kept in a comment before its type.
 *
 * The *shape* of a JSON column is the list or struct type that describes its documents, although
 * they lack some of its fields. An *undecided* column was empty in the first file, so later files
 * choose its type. Neither changes a stored value, and an earlier release ignores both.
 */
#ifndef SDB_SQL_SCHEMA_COLUMN_NOTE_H
#define SDB_SQL_SCHEMA_COLUMN_NOTE_H

#include "engine/base/mem.h"
#include "sql-lite-frontend/parse/sql_type.h"
#include "sql-lite-frontend/parse/token.h"

struct sql_text;

#define UNDECIDED_NOTE "/* sdb:undecided */"

/* The `places` of an undecided ANY. */
enum { PLACES_OF_UNDECIDED = 253 };

static inline bool strict_is_undecided(struct strict type)
{
    return type.type == STRICT_ANY && type.places == PLACES_OF_UNDECIDED;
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

/* SPDX-License-Identifier: Apache-2.0 */
/* rename.h: ALTER TABLE … RENAME: a name that becomes another, in the texts that have it. */
#ifndef SDB_SQL_RENAME_H
#define SDB_SQL_RENAME_H

#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/resolve/resolve.h"

/* Compares a token with a keyword or punctuation mark, ignoring case. */
static inline bool is_word(struct token word, const char *what)
{
    char text[16];

    if (word.size >= sizeof text) return false;
    memcpy(text, word.text, word.size);
    text[word.size] = '\0';
    return sdb__name_compare(text, what) == 0;
}

/* places: where the name stands in the text that is being changed. */
struct renaming {
    struct sdb_stmt *stmt;
    const struct table *table;
    const char *old, *new; /* new NULL: the column is dropped */
    bool of_table, quoted;
    bool is_alone; /* views and what triggers do keep the name; foreign keys, unless they are on */
    uint32_t *places;
    size_t count, capacity;
    sdb_status status; /* of noting them */
};

SDB_MUST_USE sdb_status sdb__rename_note(struct renaming *r, uint32_t at);
/* Notes the name that stands behind a word, as ON t. */
SDB_MUST_USE sdb_status sdb__rename_note_behind(struct renaming *r, const char *text,
                                                const char *word);
/* The text with the new name at all places, which are forgotten; in the statement's memory. */
SDB_MUST_USE sdb_status sdb__rename_write(struct renaming *r, const char *text, const char **out);

/* How often a text has a name, whatever it means there. */
unsigned sdb__rename_count(struct renaming *r, const char *text, const char *name);
/* Says that something has to go before a name can. */
sdb_status sdb__rename_refuse(const char *kind, const char *name, const char *old);

/*
 * Before a table gets a column of that name: where its indexes say "name" and mean a text, they say
 * so from now on. The schema may be read anew (rename_texts.c).
 */
SDB_MUST_USE sdb_status sdb__rename_texts(struct sdb_stmt *stmt, const struct table *table,
                                          const char *name);

/*
 * Prepares the `table` field of a trigger's schema entry: *name becomes "database.table" if the
 * table is not in the trigger's database (ddl.c; trigger_target in schema.c reads it).
 */
SDB_MUST_USE sdb_status sdb__ddl_qualify_target(struct sdb_stmt *stmt, int trigger_database,
                                                int table_database, const char **name);

/* What is to become of a view or a trigger that has the name. */
struct renamed {
    struct renamed *next;
    int database, table_database;
    uint32_t id;
    const char *kind, *name, *table, *text;
    bool is_judged; /* it has to be good afterwards */
};

/* Plans a statement that reads a view, or that fires `trigger` unless it is NULL. */
SDB_MUST_USE sdb_status sdb__rename_check_plan(struct sdb_stmt *stmt, const struct table *table,
                                               const struct trigger *trigger);
/* Finds them all, before anything is changed. */
SDB_MUST_USE sdb_status sdb__rename_users(struct renaming *r, struct renamed **out);
/* Writes them, once tables and indexes are; SDB_INVALID: one would not be good any more. */
SDB_MUST_USE sdb_status sdb__rename_users_write(struct renaming *r, const struct renamed *list);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* standardize_job.h: the state that the steps of standardize.c share. */
#ifndef SDB_SQL_DDL_STANDARDIZE_JOB_H
#define SDB_SQL_DDL_STANDARDIZE_JOB_H

#include "engine/base/status.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/ddl/sql_edits.h"

enum subject_kind { SUBJECT_TABLE, SUBJECT_INDEX, SUBJECT_VIEW, SUBJECT_TRIGGER };

/* A schema object, and what the conversion makes of it. */
struct subject {
    struct subject *next;
    enum subject_kind kind;
    const char *name;
    const struct table *table; /* itself, or the one that it is on */
    const struct index *index;
    const struct trigger *trigger;
    struct sql_edits edits;
    struct definition *definition; /* the old one; only set if it is selected */
    struct table *new;             /* of a table that is converted; otherwise NULL */
    struct finding *findings;      /* on its definition, to report each only once */
    bool is_selected;              /* it is converted, or it reads something that is */
    bool is_standard;              /* before the conversion */
    bool is_valid;                 /* a view or trigger that could be planned before */
    bool may_collide;              /* values of this table or index may become equal */
    bool exists_in_trial;
};

struct standardizer {
    struct sdb_stmt *stmt;
    struct sdb_sql *sql;
    const struct schema *schema; /* the whole one from before; it is held until the end */
    struct subject *subjects;    /* of the database and of temp, each table before its own */
    int database;
    bool is_whole, is_forced;
    uint64_t obstacles;      /* findings that prevent the conversion */
    char first_obstacle[280];
};

enum severity {
    SEVERITY_NOTE,   /* prevents nothing */
    SEVERITY_CHANGE, /* something would mean something else; FORCE accepts that */
    SEVERITY_ERROR
};

struct finding {
    struct finding *next;
    enum severity severity;
    const char *key, *column, *value; /* each may be NULL */
    const char *reason;
};

static inline const char *subject_kind_name(const struct subject *s)
{
    static const char *const names[] = {"table", "index", "view", "trigger"};

    return names[s->kind];
}

static inline struct sql_text standardizer_text(const struct standardizer *z, const char *start)
{
    struct sql_text t = {.allocator = z->stmt->run.allocator};

    sdb__text_add(&t, start);
    return t;
}

/* Runs a statement that returns no rows, and frees the text. */
static inline sdb_status standardizer_run(const struct standardizer *z, struct sql_text *t)
{
    const sdb_status status = sdb__nested_run(z->sql, t);

    return status == SDB_END ? SDB_OK : status;
}

/* Whether a definition or a value is to blame for a status, and not the connection or the file. */
static inline bool status_is_finding(sdb_status status)
{
    return status == SDB_INVALID || status == SDB_CONSTRAINT || status == SDB_LIMIT;
}

/* ---- standardize.c ------------------------------------------------------------------------ */

/* The subject of a table or view of z->schema; NULL if it is in another database. */
struct subject *sdb__standardize_subject(const struct standardizer *z, const struct table *table);
/* Whether any token of a subject's text has a name in it, whatever it means there. */
bool sdb__standardize_mentions(const struct subject *s, const char *name);
/* Counts the tokens from `first` up to `end` that have a name in them. */
unsigned sdb__standardize_count_name(const struct edited_token *first,
                                     const struct edited_token *end, const char *name);
/* Runs the converted CREATE in a database. In temp, a materialized view is a plain one. */
SDB_MUST_USE sdb_status sdb__standardize_create(const struct standardizer *z,
                                                const struct subject *s, int database);

/* ---- standardize_findings.c --------------------------------------------------------------- */

enum { EXCERPT_SIZE = 96 };

/* Adds a result row. The strings are copied. */
SDB_MUST_USE sdb_status sdb__standardize_report(struct standardizer *z, const struct subject *s,
                                                struct finding finding);
/* If status_is_finding, reports the last error message as an error. Otherwise returns `status`. */
SDB_MUST_USE sdb_status sdb__standardize_report_status(struct standardizer *z,
                                                       const struct subject *s, const char *key,
                                                       sdb_status status);
/* Writes a value as an SQL literal, or the beginning of one followed by "...". Returns `out`. */
const char *sdb__standardize_excerpt(const struct value *value, char out[EXCERPT_SIZE]);

/* ---- standardize_types.c ------------------------------------------------------------------ */

/* Edits the type names and the options of a table, and sets s->new unless it reports an error. */
SDB_MUST_USE sdb_status sdb__standardize_types(struct standardizer *z, struct subject *s);
/* Whether a table's rows are stored as they would be after the conversion. */
bool sdb__standardize_keeps_rows(const struct subject *s);
/*
 * Converts a value for a column of s->new. SDB_CONSTRAINT, with a message: it does not convert, or
 * it would lose something.
 */
SDB_MUST_USE sdb_status sdb__standardize_value(const struct subject *s, unsigned column,
                                               struct arena *arena, struct value *value);

/* ---- standardize_trial.c, standardize_rows.c ---------------------------------------------- */

/* Reports what the converted definitions refuse. It leaves every database as it was. */
SDB_MUST_USE sdb_status sdb__standardize_trial(struct standardizer *z);
/* Plans a statement that reads a view or fires a trigger, as `database` has it now. */
SDB_MUST_USE sdb_status sdb__standardize_check_plan(const struct standardizer *z,
                                                    const struct subject *s, int database);
/* Calls `fn`, and undoes what it has written. */
SDB_MUST_USE sdb_status sdb__standardize_undone(const struct standardizer *z, bool is_definition,
                                                sdb_status (*fn)(void *context), void *context);
/* Reports the rows of a converted table that do not fit. Its empty copy must be in temp. */
SDB_MUST_USE sdb_status sdb__standardize_check_rows(struct standardizer *z, struct subject *s);
/* Reports the rows whose keys would be equal in a unique index, or in a converted table. */
SDB_MUST_USE sdb_status sdb__standardize_check_keys(struct standardizer *z, struct subject *s);
/* Reports the rows of a table that have no parent. */
SDB_MUST_USE sdb_status sdb__standardize_check_orphans(struct standardizer *z,
                                                       const struct subject *s);

#endif

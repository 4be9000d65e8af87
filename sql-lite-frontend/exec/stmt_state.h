/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stmt_state.h: the state of a prepared statement: its syntax tree, its plan and its run.
 *
 * Any layer may read it. Only api/ prepares, steps and frees a statement; lower layers ask for
 * that through nested.h.
 */
#ifndef SDB_SQL_EXEC_STMT_STATE_H
#define SDB_SQL_EXEC_STMT_STATE_H

#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/exec/rowfile.h"
#include "sql-lite-frontend/parse/parse.h"
#include "sql-lite-frontend/schema/connection.h"

enum stmt_state { STMT_READY, STMT_ROWS /* there may be more */, STMT_BROKEN /* rolled back */ };

/* Something outside the database that a plan was made for, such as a file. */
struct plan_input {
    const struct plan_input *next;
    bool (*has_changed)(const struct plan_input *input);
};

struct sdb_stmt {
    struct sdb_sql *sql;
    /* What the checks of the connection have found (api/stmt_checks.h). */
    uint64_t checked_version; /* 0: they must run */
    unsigned needs;           /* enum stmt_need */
    bool has_new_types;       /* a parameter has been bound to a value of another type since */
    bool is_cached;           /* the plan cache owns it */
    uint16_t reuses;          /* of its entry there, modulo 65,536 */
    uint64_t entry_bytes;     /* of that entry, which stays while it is in use; 0: it has none */
    struct sdb_stmt *next, *before;
    char *text;
    size_t size;
    struct arena arena;        /* all that is made of the text */
    struct parse parse;
    struct planner planner;
    struct run run;
    struct op *rows;           /* that it gives; NULL: it gives none, or `returned` */
    struct changer *changer;
    struct database_uses uses;
    struct op *databases;      /* ATTACH, DETACH, VACUUM INTO: a row with what they are told */
    struct op *entries;        /* UPDATE, DELETE of sqlite_schema: those that are meant */
    struct rowlist returned;
    const struct fact *columns;
    unsigned column_count;
    /* After it was planned again for speed: its first `arena`, and the columns in that. */
    struct arena first_arena;
    struct fact *first_columns;
    bool has_first_arena;
    bool counts;               /* it gives a row with the number of those that were changed */
    bool is_planned;           /* false also after that has failed */
    bool may_be_cached;        /* a query or a change of the program's own */
    struct plan_template *template; /* NULL: its plan serves only this text (plan_template.h) */
    bool avoids_vectors;       /* for its next plan (stmt_retry.c) */
    bool is_ignored;           /* it does nothing: somebody who was asked wants it so */
    unsigned settings;         /* sql->settings, by then */
    struct buffer *bound;      /* what each parameter points to */
    struct param_type *param_types; /* NULL without parameters */
    enum stmt_state state;
    bool steps;                /* it is within a step */
    bool own_txns;             /* run.txns end with the statement */
    bool is_reader;            /* it is counted in sql->held (schema/held_reads.h) */
    bool kept;                 /* what is left of its rows is in `returned` */
    bool failed;               /* OR FAIL: what it did before stays */
    unsigned row;              /* the present one, in its batch */
    const struct value *present; /* or of `returned` */
    struct {
        uint64_t total, steps;
        uint64_t read; /* `steps` when a column was last read */
    } delivery; /* of the rows of a SELECT that writes (taken_messages.h) */
    unsigned want;
    bool reads_single_rows;    /* stmt_read_ahead.h */
    struct arena texts;        /* made for sdb_stmt_text */
    /* Access methods (method/instance.h). */
    const struct run *caller;  /* a method's query reads in the transactions of this run */
    bool calls_method;         /* a definition, whose method may run definitions of its own */
    bool reads_index_keys;     /* its expressions are those of an index definition */
    bool ignores_dialect;      /* it is in SQLite's dialect unless it has a dialect comment */
    bool is_untrusted;         /* see sdb_stmt_prepare_untrusted */
    /* Other query languages (language.h). */
    const struct language *language; /* NULL: SQL */
    void *options;
    bool owns_options;
    struct stmt_warnings *warnings; /* NULL: it has never had one (exec/stmt_warnings.h) */
    const struct plan_input *inputs; /* in `arena`; a run plans again if one has changed */
};

static inline bool is_change(const struct sdb_stmt *s)
{
    return s->parse.statement->kind >= STATEMENT_INSERT &&
           s->parse.statement->kind <= STATEMENT_DELETE;
}

static inline bool stmt_has_current_schema(const struct sdb_stmt *s)
{
    return s->planner.schema == s->sql->schema && s->settings == s->sql->settings;
}

/* Is its plan one for the schema that was read last, and for the connection's settings? */
static inline bool stmt_is_current(const struct sdb_stmt *s)
{
    return s->is_planned && stmt_has_current_schema(s);
}

/* A column of the current row, or NULL of SQL if there is none. */
static inline const struct value *stmt_value_at(const sdb_stmt *s, unsigned column)
{
    static const struct value nothing = {.type = VALUE_NULL};
    const struct binding *b;

    if (s->state != STMT_ROWS || column >= s->column_count) return &nothing;
    if (!s->rows || s->kept) {
        ((sdb_stmt *)s)->delivery.read = s->delivery.steps;
        return &s->present[column];
    }
    b = &s->rows->bindings[column];
    return &b->values[s->row & b->mask];
}

/* SDB_BUSY: it was called by a statement that writes rows and entries as that had planned. */
SDB_MUST_USE sdb_status sdb__ddl_judge_callers(const struct sdb_stmt *stmt);
/*
 * Before what a table's writers have to know of: none of them commits who does not. SDB_CONFLICT:
 * one has, since the transaction began.
 */
SDB_MUST_USE sdb_status sdb__ddl_claim(struct sdb_stmt *stmt, const struct table *table);

/* The connection ends: so do its functions (func_own.c). */
void sdb__functions_free(struct sdb_sql *sql);

#endif

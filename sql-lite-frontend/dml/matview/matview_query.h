/* SPDX-License-Identifier: Apache-2.0 */
/* matview_query.h: splits the query of a view into what writers and what readers compute. */
#ifndef SDB_SQL_DML_MATVIEW_QUERY_H
#define SDB_SQL_DML_MATVIEW_QUERY_H

#include "engine/base/status.h"
#include "sql-lite-frontend/dml/matview/matview_sources.h"
#include "sql-lite-frontend/dml/matview/matview_layout.h"
#include "sql-lite-frontend/exec/op.h"

/* How often a maintained view may read one table. A write runs 2^n - 1 plans. */
enum { MATVIEW_SELF_JOINS_MAX = 4 };

/* Both queries are resolved. */
struct matview_query {
    struct matview_layout layout;
    struct select *input;  /* the keys and the aggregates' arguments, from the base tables */
    struct select *output; /* the view's rows, from the store; it has no FROM yet */
    int store;             /* the source number of the store */
    int next_source;
    unsigned group_terms;  /* the leading keys that GROUP BY or DISTINCT lists */
    unsigned drift;        /* DRIFT_ bits. With any, the input ends with its rows' identities. */
    bool join_may_fail;    /* for rows that another plan of the input would not test */
    const char *refusal;   /* the error that computing it raises; may be NULL */
    const char *name_error; /* why it resolves only with the names of release 0.6.0; may be NULL */
};

/* Parses and splits a view. Its sources are numbered from `first_source`. `guard` may be NULL. */
SDB_MUST_USE sdb_status sdb__matview_query(struct arena *arena, const struct schema *schema,
                                           const struct table *view, const struct guard *guard,
                                           int first_source, struct matview_query *out);

/* Adds the name of the view to an error. */
static inline sdb_status matview_named(sdb_status status, const struct table *view)
{
    if (status == SDB_OK || status == SDB_NOMEM) return status;
    return sdb__status_add(status, "materialized view \"%s\"", view->name);
}

/* Whether the values of a row can cause this status, unlike an I/O error or an interrupt. */
static inline bool matview_is_row_error(sdb_status status)
{
    return status == SDB_INVALID || status == SDB_LIMIT;
}

/* ---- matview_keys.c: these return NULL if `p` fails ---------------------------------------- */

/* The store's own key, or that of an index. */
struct matview_key {
    struct matview_key *next;
    const struct index *index; /* NULL: the store's own */
    struct matview_part {
        int column; /* of the store, or a number after those for a computed result */
        uint8_t collation;
        struct expr *expr; /* of an index: over the store's columns */
    } *parts;
    unsigned count;
    bool locks_groups; /* its values depend on which input rows a group has */
};

/* The table that the output query reads. */
struct matview_store_table {
    struct table table;
    struct matview_key *keys; /* its own is the first */
    const char *indexed_by;   /* these two are as in the FROM that names the view */
    bool not_indexed;
    /* Reports the origin of the stored rows to the use guard. NULL for a maintained view. */
    sdb_status (*check_origin)(const struct run *run, const struct table *store);
};

struct matview_key *sdb__matview_own_key(struct parse *p, const struct matview_layout *layout);
/* The indexes that have entries. Those of a view without keys, which is one row, have none. */
struct matview_key *sdb__matview_index_keys(struct parse *p, const struct table *view,
                                            const struct matview_query *query);

/* ---- matview_rules.c: these fail `p` unless a query can be maintained ---------------------- */

void sdb__matview_check_syntax(const struct resolver *r, struct select *select);
void sdb__matview_check_resolved(const struct resolver *r, struct select *select);
void sdb__matview_check_split(struct parse *p, struct matview_query *query);
/* For CREATE: the unresolved query must mean on this connection what it means on any other. */
SDB_MUST_USE sdb_status sdb__matview_check_connection(struct sdb_stmt *stmt);
/* `what` and `name`, which may be "", complete "it uses". */
void sdb__matview_refuse(struct parse *p, const char *what, const char *name);

/* ---- matview_filters.c -------------------------------------------------------------------- */

/* Moves ON into WHERE, and has filters that can fail see only joined rows, in any plan. */
void sdb__matview_order_filters(struct parse *p, struct matview_query *query);
/* After that: has the input leave out the rows for which a condition fails. */
void sdb__matview_skip_failures(struct parse *p, struct select *input);

#endif

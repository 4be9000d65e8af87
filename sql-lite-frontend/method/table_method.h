/* SPDX-License-Identifier: Apache-2.0 */
/*
 * table_method.h: how the planner and DML reach the rows of a table, whatever stores them.
 *
 * This is the operator-level interface: an implementation chooses its own paths and builds its own
 * scan operator, so it can take join filters and share its work between threads. Row tables are one
 * implementation. Virtual tables are the other, and adapt the cursor-level interface of method.h.
 * A table engine may bring its own.
 */
#ifndef SDB_SQL_METHOD_TABLE_METHOD_H
#define SDB_SQL_METHOD_TABLE_METHOD_H

#include "sql-lite-frontend/dml/writer.h"
#include "sql-lite-frontend/plan/plan_from.h"

struct method_change;
struct vector_source;

/* Where a scan stands in its join. */
struct scan_place {
    struct cells *outer; /* the rows that its operands may read */
    uint64_t there;      /* the sources that its filters may read */
    bool where;          /* terms of WHERE may be checked here, not only those of ON */
};

struct table_method {
    /* Updates table->rows, and returns it. */
    uint64_t (*estimate)(struct table *table);
    /* Replaces *best, a full scan, with a cheaper path to the rows of source `i`. */
    void (*consider)(const struct from *f, unsigned i, struct choice *best);
    struct op *(*scan)(struct from *f, unsigned i, const struct choice *c, struct scan_place place);
    /* As the functions of writer.h. */
    sdb_status (*insert)(struct writer *w, enum written *out_written, struct upsert **out_upsert);
    sdb_status (*update)(struct writer *w, sdb_slice key, const struct value *old,
                         enum written *out_written);
    sdb_status (*remove)(struct writer *w, sdb_slice key, const struct value *old);
    sdb_status (*fetch)(struct writer *w, const struct value **row);
    const struct vector_source *vectors; /* as in struct method */
};

/* ---- row tables --------------------------------------------------------------------------- */

uint64_t sdb__rows_estimate(struct table *table);
void sdb__rows_consider(const struct from *f, unsigned i, struct choice *best);
struct op *sdb__rows_scan(struct from *f, unsigned i, const struct choice *c,
                          struct scan_place place);

/* ---- virtual tables, and indexes with a method -------------------------------------------- */

uint64_t sdb__virtual_estimate(struct table *table);
void sdb__virtual_consider(const struct from *f, unsigned i, struct choice *best);
/* Whether IN is offered to the table's method, so that the planner must not join its values. */
bool sdb__virtual_takes_lists(const struct table *table);
/* Whether the joins let a term restrict a method's scan of source `i`. */
bool sdb__method_may_use(const struct from *f, const struct term *term, unsigned i);
/* Replaces *best if an index with a method is cheaper, or is required. */
void sdb__method_consider_indexes(const struct from *f, unsigned i, struct choice *best);
/* Replaces `c`, the path of the first source, if a method can sort. Returns how many terms. */
unsigned sdb__method_order(const struct from *f, const struct select *core, unsigned i,
                           struct choice *c);
/* The path of a choice, for the flags that sdb__method_order has left in it. */
const struct method_path *sdb__method_path(const struct method_choice *choice);
bool sdb__method_uses_term(const struct method_choice *choice, const struct term *term);
struct op *sdb__method_scan(struct from *f, unsigned i, const struct choice *c,
                            struct scan_place place);
sdb_status sdb__virtual_insert(struct writer *w, enum written *out_written,
                               struct upsert **out_upsert);
sdb_status sdb__virtual_update(struct writer *w, sdb_slice key, const struct value *old,
                               enum written *out_written);
sdb_status sdb__virtual_delete(struct writer *w, sdb_slice key, const struct value *old);

/* ---- table engines (table_engine.c) ------------------------------------------------------- */

/* These validate the row as for a row table, and then call the method. */
sdb_status sdb__engine_insert(struct writer *w, enum written *out_written,
                              struct upsert **out_upsert);
sdb_status sdb__engine_update(struct writer *w, sdb_slice key, const struct value *old,
                              enum written *out_written);
sdb_status sdb__engine_fetch(struct writer *w, const struct value **row);
/* Passes one change to the method of the writer's table, and applies the OR clause. */
sdb_status sdb__method_write_row(struct writer *w, struct method_change *change,
                                 enum written *out_written);

/* Compiles the terms that a scan of source `i` can check, and marks them done (plan_from.c). */
struct code **sdb__from_filters(struct from *f, unsigned i, const struct choice *c,
                                struct scan_place place, unsigned *out_count);

#endif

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

#include "sql-lite-frontend/schema/schema.h"

struct cells;
struct choice;
struct from;
struct upsert;
struct vector_source;
struct writer;

enum written {
    WRITTEN_ROW,
    WRITTEN_NOTHING,
    WRITTEN_IN_THE_WAY, /* DO UPDATE: see other_key */
    WRITTEN_OUTDATED    /* the effects of a REPLACE may have changed the row: read it and retry */
};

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
    /* Only of sdb__engine_tables: finds the engine of a new table, and sets table->method. */
    void (*define)(struct parse *p, struct table *table, uint32_t at);
};

#endif

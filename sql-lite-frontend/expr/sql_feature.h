/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sql_feature.h: the descriptor by which a model or a service extends SQL.
 *
 * A feature defines `const struct sql_feature sdb__feature_NAME`, and features.m4 lists it. The
 * core walks the descriptors of the features that were built, and names none of them.
 */
#ifndef SDB_SQL_EXPR_SQL_FEATURE_H
#define SDB_SQL_EXPR_SQL_FEATURE_H

#include <sdb/db.h>
#include <stdbool.h>

struct arena;
struct cells;
struct column_definition;
struct definition;
struct expr;
struct planner;
struct geometry_codec;
struct parse;
struct resolver;
struct schema;
struct shadow_table;
struct sdb_stmt;
struct select;
struct source;
struct value;

/* An operator that a feature puts between the groups of a query and HAVING. It may reorder them. */
struct group_stage {
    /* Returns NULL if planning has failed. */
    struct op *(*plan)(struct planner *planner, const void *state, const struct select *core,
                       struct op *groups, struct cells *cells);
    const void *state;
};

/* Every member may be NULL. */
struct sql_feature {
    const struct method *const *methods;  /* method/method.h; ends with NULL */
    const struct function *functions;     /* expr/function.h; ends with one without a name */
    const struct builtin *txn_functions;  /* exec/builtin.h; each says whether it writes */
    const struct data_kind *const *kinds; /* index/model/data_kind.h; ends with NULL */

    /* Returns `found`, or a copy of it that knows where it is called. */
    const struct function *(*bind_function)(struct resolver *r, const struct function *found);
    /* May rewrite a call, a cast, or = or <> of a cast, before it and its operands are resolved. */
    void (*expand)(struct resolver *r, struct expr *x, const struct select *core);
    /* May replace the text of a new table before it is stored, and `p`, which has parsed it. */
    sdb_status (*adapt_table)(struct parse *p, const char **text);
    /* Resolves a call in FROM. NULL: the function is not this feature's, or r->p has failed. */
    const struct row_function *(*find_source)(struct resolver *r, const struct source *source);
    /* Resolves a name in FROM that is no table's, such as a file's. NULL as above. */
    struct table *(*find_table)(struct resolver *r, struct source *source);
    /* May change a SELECT before its FROM is planned. False: planning failed. */
    bool (*rewrite)(struct planner *planner, struct select *core);
    /* For ATTACH; `key` encrypts any copy. SDB_END: the file is not in this feature's format. */
    sdb_status (*open_file)(const char *path, const sdb_encryption_key *key, sdb_db **out_db);
    /* Runs a COPY statement, and may run others for it. */
    sdb_status (*copy)(struct sdb_stmt *stmt);
    /* COPY TO in `file_format`. `compression` may be NULL; `flags` are those of sdb/import.h. */
    sdb_status (*write_file)(struct sdb_stmt *query, const char *path, const char *compression,
                             unsigned flags, uint64_t *out_rows);
    const char *file_format;
    const struct import_hooks *import; /* method/import_hooks.h */
    /* Adds the shadow tables of a virtual table, if it is its own (pragma/catalog_shadow.h). */
    void (*add_shadows)(struct parse *p, const struct schema *schema, const struct table *owner,
                        struct shadow_table **list);
    /* SDB_INVALID: the value does not fit this spatial type. `out_blob` may be NULL. */
    sdb_status (*check_geometry)(const char *declared, struct value value, struct arena *arena,
                                 struct value *out_blob);
    const struct geometry_codec *geometry_codec; /* method/geometry_codec.h */
    /* Whether a new column needs the mark of schema/standard_table.h. False: not its engine. */
    bool (*decides_mark)(const struct definition *table, const struct column_definition *column,
                         bool is_standard, bool *out_needs_mark);
    /*
     * May change a SELECT with groups or windows, and set *stage. It runs before the engine is
     * chosen, so a change of meaning belongs here and not in `rewrite`. False: planning failed.
     */
    bool (*prepare_groups)(struct planner *planner, struct select *core, struct group_stage *stage);
};

#define FEATURE_METHODS(...) ((const struct method *const[]){__VA_ARGS__, NULL})
#define FEATURE_KINDS(...) ((const struct data_kind *const[]){__VA_ARGS__, NULL})

/* Ends with NULL. */
extern const struct sql_feature *const sdb__sql_features[];

/* These run a statement with a pointer to each feature, or to each built-in method. */
#define EACH_FEATURE(each)                                                                         \
    for (const struct sql_feature *const *(each) = sdb__sql_features; *(each); (each)++)
#define EACH_BUILTIN_METHOD(each)                                                                  \
    EACH_FEATURE(feature_)                                                                         \
    for (const struct method *const *(each) = (*feature_)->methods; (each) && *(each); (each)++)

/*
 * If `name` is a function, module or engine of a feature that this build lacks, returns the end of
 * a message that says so, beginning with "; ". Otherwise returns "".
 */
const char *sdb__feature_hint(const char *name);
/* Whether `name` is among space-separated words, in any case. A * ends a prefix. */
bool sdb__words_contain(const char *words, const char *name);

#endif

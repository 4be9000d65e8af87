/* SPDX-License-Identifier: Apache-2.0 */
/* schema_trust.c: see schema_trust.h. */
#include "sql-lite-frontend/resolve/schema_trust.h"

#include <stdio.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/expr/function.h"

#define WHILE_UNTRUSTED " while trusted_schema is off"

static bool trusts_schema(const struct resolver *r)
{
    return session_has(r->schema->sql, SDB_FEATURE_TRUSTED_SCHEMA);
}

/* ---- where the text comes from ------------------------------------------------------------ */

static bool is_outside_temp(const struct table *table)
{
    return !table || table->database != DATABASE_TEMP;
}

static bool is_in_stored_view_or_trigger(const struct resolver *r)
{
    return r->within && r->only;
}

/* Is the text being resolved stored SQL that will run? `table` is the one that it is about. */
static bool runs_stored_sql(const struct resolver *r, const struct table *table)
{
    const struct sdb_sql *sql = r->schema->sql;

    if (r->p->is_untrusted) return true;
    /* Nested statements quote a table's definition: ON DELETE SET DEFAULT does, for example. */
    if (r->is_aside || (sql->depth && !r->within && !r->is_definition))
        return is_outside_temp(table);
    /* ALTER TABLE resolves views and triggers only to find the names in them. */
    return is_in_stored_view_or_trigger(r) && !r->watch && !sql->is_judging;
}

/*
 * The other ways in which stored SQL reaches a function: an access method queries the keys of its
 * index, and a table function is asked for its columns even if its view does not run.
 */
static bool calls_indirectly(const struct resolver *r, const struct own_function *function,
                             const struct table *table)
{
    if (function->own.head) return is_in_stored_view_or_trigger(r);
    return r->is_definition && function->sql->depth && !r->within && is_outside_temp(table);
}

/*
 * Could a server's client have stored the text being resolved? Every server creates the keyspace of
 * tokens. The database of a table's definition is not known here, so then each one counts.
 */
static bool may_be_from_client(const struct resolver *r, const struct sdb_sql *sql)
{
    for (int i = 0; i < DATABASES_MOST; i++) {
        sdb_db *db = sql->databases[i].db;
        sdb_keyspace *tokens;

        if (!db || (!r->is_aside && r->within && r->only != i + 1)) continue;
        if (sdb_keyspace_open(db, "sdb/tokens", SDB_KEYSPACE_MUST_EXIST, &tokens) != SDB_NOTFOUND)
            return true;
    }
    return false;
}

/* ---- functions ---------------------------------------------------------------------------- */

static bool is_direct_only(const struct resolver *r, const struct own_function *function)
{
    const unsigned flags = function->own.flags;

    return flags & (SDB_FUNCTION_DIRECT_ONLY | SDB_FUNCTION_SIDE_EFFECTS) ||
           (flags & SDB_FUNCTION_DIRECT_ONLY_IF_SERVED && may_be_from_client(r, function->sql));
}

void sdb__trust_function(struct resolver *r, const struct own_function *function,
                         const struct select *core, uint32_t at)
{
    const struct table *table = core && core->from.first ? core->from.first->table : NULL;

    if (!runs_stored_sql(r, table) && !calls_indirectly(r, function, table)) return;
    if (is_direct_only(r, function))
        sdb__parse_fail(r->p, SDB_INVALID, at, "unsafe use of %s(); stored SQL cannot call a "
                        "direct-only function, but a TEMP view or trigger can", function->own.name);
    else if (!trusts_schema(r) && !(function->own.flags & SDB_FUNCTION_INNOCUOUS))
        sdb__parse_fail(r->p, SDB_INVALID, at,
                        "unsafe use of %s(); stored SQL cannot call it" WHILE_UNTRUSTED,
                        function->own.name);
}

/* ---- sources ------------------------------------------------------------------------------ */

static bool reads_stored_source(const struct resolver *r, const struct table *table)
{
    return !r->watch && !r->schema->sql->is_judging && runs_stored_sql(r, table);
}

static bool distrusts_source(const struct resolver *r, const struct table *table)
{
    return !trusts_schema(r) && reads_stored_source(r, table);
}

void sdb__trust_virtual_table(struct resolver *r, const struct table *table, uint32_t at)
{
    if (table->is_direct_only &&
        (r->p->is_untrusted || (is_in_stored_view_or_trigger(r) && !r->watch)))
        sdb__parse_fail(r->p, SDB_INVALID, at, "unsafe use of virtual table \"%s\"", table->name);
    /* The planner also resolves a table by name to look at its own definition. */
    else if ((table->is_direct_only || table->needs_trust) && !r->is_aside &&
             distrusts_source(r, table))
        sdb__parse_fail(r->p, SDB_INVALID, at, "unsafe use of virtual table \"%s\"; stored SQL "
                        "cannot use it" WHILE_UNTRUSTED, table->name);
}

void sdb__trust_pragma_table(struct resolver *r, const struct source *source)
{
    if (distrusts_source(r, NULL))
        sdb__parse_fail(r->p, SDB_INVALID, source->at, "unsafe use of virtual table \"%s\"; stored "
                        "SQL cannot read pragmas" WHILE_UNTRUSTED, source->name);
}

/* CREATE refuses such a name. But "main" in a file means another database once that is attached. */
void sdb__trust_database(struct resolver *r, const struct source *source)
{
    assert(source->schema);
    if (is_in_stored_view_or_trigger(r) && r->schema->sql && reads_stored_source(r, NULL) &&
        sdb__schema_database(r->schema, source->schema) != r->only - 1)
        sdb__parse_fail(r->p, SDB_INVALID, source->at, "unsafe use of %s.%s; stored SQL cannot "
                        "name another database, so define it again without the database's name",
                        source->schema, source->name);
}

/* ---- checks ------------------------------------------------------------------------------- */

struct effect_search {
    const struct own_function *functions;
    const char *found;
};

static bool has_no_effect(void *context, struct expr *x)
{
    struct effect_search *search = context;
    const struct function *f;
    bool exists;

    if (x->kind != EXPR_CALL || !x->name) return true;
    f = sdb__function_own(search->functions, x->name, expr_arg_count(x), false, &exists);
    if (f && ((const struct own_function *)f)->own.flags & SDB_FUNCTION_SIDE_EFFECTS)
        search->found = f->name;
    return !search->found;
}

bool sdb__trust_skips_check(const struct schema *schema, const struct table *table,
                            const struct check *check)
{
    struct effect_search search = {.functions = schema->functions};
    char message[400];

    if (sdb__expr_walk(check->expr, has_no_effect, &search)) return false;
    (void)snprintf(message, sizeof message, "a CHECK constraint of table \"%.128s\" was not "
                   "verified, because it calls %.64s(), which acts outside the database",
                   table->name, search.found);
    sdb_sql_warn(schema->sql, message);
    return true;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* kind_list.c: the one list of the kinds of data, and which of them owns a keyspace or table. */
#include "sql-lite-frontend/method/kind_list.h"

#include "sql-lite-frontend/method/method.h"

static const char *const no_names[] = {NULL};

/* With their views, B-tree indexes and triggers. */
const struct data_kind sdb__kind_tables = {KIND_SQLITE_FACTS("tables"), .methods = no_names};
static const struct data_kind lsm_tables = {KIND_TABLE_FACTS("lsm-tables"), .methods = no_names};
static const struct data_kind materialized_views = {
    KIND_TABLE_FACTS("materialized-views"), .methods = no_names,
    .rebuild = "REFRESH MATERIALIZED VIEW main.@"};
/* Only their definitions: a program's module keeps its data in ordinary tables. */
const struct data_kind sdb__kind_module_tables = {
    KIND_SQLITE_FACTS("module-tables"), .methods = no_names,
    .drop_advice = "run DROP TABLE in a program that has the module"};
/* Internal keyspaces that no kind of this build claims, such as those of a later release. */
const struct data_kind sdb__kind_other = {KIND_FACTS("other-internal-keyspaces"),
                                          .keyspaces = no_names};

static const struct data_kind *const kinds[] = {
    &sdb__kind_tables, &lsm_tables, &sdb__kind_module_tables, &sdb__kind_keyspaces,
    &sdb__kind_crdts, &sdb__kind_dictionaries, &sdb__kind_sync_state, &sdb__kind_snapshots,
    &sdb__kind_prepared, &materialized_views, &sdb__kind_other};

const struct data_kind *sdb__kind_at(size_t index)
{
    const size_t core_count = sizeof kinds / sizeof(const struct data_kind *);

    if (index < core_count) return kinds[index];
    EACH_FEATURE(feature)
        for (const struct data_kind *const *kind = (*feature)->kinds; kind && *kind; kind++)
            if (index-- == core_count) return *kind;
    return NULL;
}

const sdb_kind *sdb_kind_at(size_t index)
{
    const struct data_kind *kind = sdb__kind_at(index);

    return kind ? &kind->facts : NULL;
}

sdb_status sdb__kind_named(const char *name, const struct data_kind **out_kind)
{
    for (size_t i = 0; (*out_kind = sdb__kind_at(i)); i++)
        if (name && strcmp((*out_kind)->facts.name, name) == 0) return SDB_OK;
    (void)FAIL(SDB_INVALID, "there is no kind of data \"%s\"", name ? name : "");
    return SDB_INVALID;
}

static bool matches(const char *name, const char *pattern)
{
    const size_t size = strlen(pattern);

    return strncmp(name, pattern, size + (pattern[size - 1] != '/')) == 0;
}

int sdb_keyspace_is_internal(const char *keyspace_name)
{
    return matches(keyspace_name, "sql/") || matches(keyspace_name, "sdb/");
}

const struct data_kind *sdb__kind_of_keyspace(const char *name)
{
    const struct data_kind *kind;

    if (!sdb_keyspace_is_internal(name)) return &sdb__kind_keyspaces;
    if (matches(name, SCHEMA_KEYSPACE) || matches(name, SQL_SETTINGS) ||
        (matches(name, "sql/") && strchr(name + strlen("sql/"), '/')))
        return &sdb__kind_tables;
    for (size_t i = 0; (kind = sdb__kind_at(i)); i++)
        for (const char *const *each = kind->keyspaces; each && *each; each++)
            if (matches(name, *each)) return kind;
    return &sdb__kind_other;
}

const char *sdb_kind_of_keyspace(const char *keyspace_name)
{
    return sdb__kind_of_keyspace(keyspace_name)->facts.name;
}

const struct data_kind *sdb__kind_of_method(const char *name)
{
    const struct data_kind *kind;

    for (size_t i = 0; (kind = sdb__kind_at(i)); i++)
        for (const char *const *each = kind->methods; each && *each; each++)
            if (sdb__name_compare(name, *each) == 0) return kind;
    return &sdb__kind_module_tables;
}

const struct data_kind *sdb__kind_of_table(const struct table *table)
{
    if (table->materialization) return &materialized_views;
    if (table->spec) return sdb__kind_of_method(table->spec->name);
    return table->engine == SDB_ENGINE_BTREE ? &sdb__kind_tables : &lsm_tables;
}

sdb_status sdb_kind_table_copy(const char *module, const sdb_table_copy **out_copy)
{
    bool is_own;

    if (!module || !out_copy) return FAIL(SDB_INVALID, "sdb_kind_table_copy: an argument is NULL");
    *out_copy = sdb__kind_of_method(module)->copy;
    is_own = *sdb__feature_hint(module) != '\0';
    EACH_BUILTIN_METHOD(m)
        if (!(*m)->is_index && !(*m)->is_engine && !(*m)->is_eponymous)
            is_own |= sdb__name_compare((*m)->name, module) == 0;
    if (*out_copy || !is_own) return SDB_OK;
    return FAIL(SDB_INVALID, "cannot copy a table of the module %s%s", module,
                sdb__feature_hint(module));
}

sdb_status sdb__kinds_vacuum(sdb_sql *sql, int database)
{
    const struct data_kind *kind;

    assert(!session_is_open(sql));
    for (size_t i = 0; (kind = sdb__kind_at(i)); i++)
        if (kind->vacuum) TRY(kind->vacuum(sql, database));
    return SDB_OK;
}

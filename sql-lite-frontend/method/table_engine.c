/* SPDX-License-Identifier: Apache-2.0 */
/*
 * table_engine.c: tables that are created with ENGINE = name, where the name is an access method.
 *
 * Such a table is defined like a row table, and its rows are validated like those of a row table.
 * Only storage differs: it has an instance, as a virtual table does, which assigns the rowids.
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/schema/table_method.h"

static sdb_status refuse_engine(struct instance *instance, bool is_new)
{
    const char *engine = instance->definition->spec->name;

    (void)is_new;
    return FAIL(SDB_INVALID, "table %s has ENGINE = %s%s", instance->name, engine,
                sdb__feature_hint(engine));
}

/* Stands in for the engine of a feature that was left out, so that other tables stay usable. */
static const struct method missing_engine = {.name = "", .is_engine = true, .open = refuse_engine};

const struct method *sdb__engine_find(const char *name)
{
    EACH_BUILTIN_METHOD(m)
        if ((*m)->is_engine && sdb__name_compare((*m)->name, name) == 0) return *m;
    return *sdb__feature_hint(name) ? &missing_engine : NULL;
}

static void fail_unknown_engine(struct parse *p, const char *name, uint32_t at)
{
    struct sql_text known = {.allocator = p->arena->allocator};
    const char *names = "";

    sdb__text_add(&known, "btree, lsm, lsm_leveled, lsm_tiered");
    EACH_BUILTIN_METHOD(m) {
        if (!(*m)->is_engine) continue;
        sdb__text_add(&known, ", ");
        sdb__text_add(&known, (*m)->name);
    }
    if (sdb__text_keep(&known, p->arena, &names) != SDB_OK)
        p->status = SDB_NOMEM;
    else
        sdb__parse_fail(p, SDB_INVALID, at, "unknown storage engine \"%.100s\"; use one of %s",
                        name, names);
}

void sdb__engine_define(struct parse *p, struct table *table, uint32_t at)
{
    const struct method *method = sdb__engine_find(table->spec->name);

    if (!method) {
        fail_unknown_engine(p, table->spec->name, at);
        return;
    }
    table->method = method->table_method ? method->table_method : &sdb__engine_tables;
    if (method->define) method->define(p, table);
}

/* ---- definitions -------------------------------------------------------------------------- */

void sdb__engine_text(struct sql_text *text, const struct definition *d)
{
    static const char *const names[] = {
        [SDB_ENGINE_LSM] = "LSM", [SDB_ENGINE_LSM_LEVELED] = "LSM_LEVELED",
        [SDB_ENGINE_LSM_TIERED] = "LSM_TIERED"};

    if (!d->method && d->engine == SDB_ENGINE_BTREE) return;
    sdb__text_add(text, " ENGINE = ");
    if (!d->method || sdb__engine_find(d->method->name))
        sdb__text_add(text, d->method ? d->method->name : names[d->engine]);
    else
        sdb__text_name(text, d->method->name);
    for (unsigned i = 0; d->method && i < d->method->arg_count; i++) {
        sdb__text_add(text, i ? ", " : "(");
        sdb__text_add(text, d->method->args[i]);
    }
    if (d->method && d->method->arg_count) sdb__text_add(text, ")");
}

sdb_status sdb__engine_refuse(const struct table *table, const char *what)
{
    return FAIL(SDB_INVALID, "table %s has ENGINE = %s, which does not support %s", table->name,
                table->spec->name, what);
}

sdb_status sdb__method_allows(const struct table *table, enum method_feature feature)
{
    static const char *const of_virtual[] = {
        [ALLOW_TRIGGERS] = "cannot create triggers on virtual tables",
        [ALLOW_INDEXES] = "virtual tables may not be indexed",
        [ALLOW_ALTER] = "virtual tables may not be altered"};
    const struct method *method;

    if (table_is_virtual(table)) return FAIL(SDB_INVALID, "%s", of_virtual[feature]);
    method = sdb__engine_find(table->spec->name);
    if (feature == ALLOW_TRIGGERS)
        return method->fetch ? SDB_OK : sdb__engine_refuse(table, "triggers");
    if (feature == ALLOW_INDEXES) return sdb__engine_refuse(table, "indexes");
    return method->add_column ? SDB_OK : sdb__engine_refuse(table, "ALTER TABLE, except RENAME TO");
}

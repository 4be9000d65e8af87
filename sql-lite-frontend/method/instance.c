/* SPDX-License-Identifier: Apache-2.0 */
/* instance.c: a connection's access methods, and the instances that it has open (instance.h). */
#include "sql-lite-frontend/method/instance.h"

#include <stdio.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/exec/use_guard.h"
#include "sql-lite-frontend/expr/name_guard.h"

/* ---- methods ------------------------------------------------------------------------------ */

/* A method that the program added. */
struct registration {
    struct registration *next;
    const struct method *method;
    void (*release)(const struct method *method);
    unsigned uses; /* the list, and each instance */
};

static bool is_named(const struct method *method, const char *name, bool is_index)
{
    return !method->is_engine && method->is_index == is_index &&
           sdb__name_compare(method->name, name) == 0;
}

static struct registration *find_registration(const struct sdb_sql *sql, const char *name,
                                              bool is_index)
{
    struct registration *r = sql->methods.registrations;

    while (r && !is_named(r->method, name, is_index)) r = r->next;
    return r;
}

const struct method *sdb__method_find(const struct sdb_sql *sql, const char *name, bool is_index)
{
    const struct registration *added = find_registration(sql, name, is_index);

    sdb__guard_module(name);
    if (added) return added->method;
    EACH_BUILTIN_METHOD(m) {
        if (!is_named(*m, name, is_index)) continue;
        if ((*m)->needs_connection) sdb__guard_trip();
        return *m;
    }
    return NULL;
}

const struct method *sdb__method_of(const struct sdb_sql *sql, const struct method_spec *spec,
                                    bool is_index)
{
    if (spec->name == sdb__matview_method.name) return &sdb__matview_method;
    return spec->is_engine ? sdb__engine_find(spec->name)
                           : sdb__method_find(sql, spec->name, is_index);
}

const char *sdb__method_name(const struct sdb_sql *sql, unsigned number)
{
    EACH_BUILTIN_METHOD(m)
        if (!(*m)->is_index && !(*m)->is_engine && !find_registration(sql, (*m)->name, false) &&
            !number--)
            return (*m)->name;
    for (const struct registration *r = sql->methods.registrations; r; r = r->next)
        if (!r->method->is_index && !number--) return r->method->name;
    return NULL;
}

static void put_registration(struct sdb_sql *sql, struct registration *r)
{
    if (!r || --r->uses) return;
    if (r->release) r->release(r->method);
    sdb__mem_free(sql->allocator, r);
}

/* Tables that are open keep their method; an eponymous one goes with it. */
static void remove_registration(struct sdb_sql *sql, struct registration *r)
{
    struct registration **at = &sql->methods.registrations;

    if (!r) return;
    while (*at != r) at = &(*at)->next;
    *at = r->next;
    for (struct opened *o = sql->methods.instances; o; o = o->next)
        if (o->registration == r && !o->text) o->is_retired = true;
    sql->methods.generation++;
    session_expire_plans(sql);
    sdb__instances_collect(sql);
    put_registration(sql, r);
}

sdb_status sdb__method_register(struct sdb_sql *sql, const struct method *method,
                                void (*release)(const struct method *method))
{
    struct registration *r = sdb__mem_alloc(sql->allocator, sizeof *r);

    if (!r) {
        if (release) release(method);
        return SDB_NOMEM;
    }
    remove_registration(sql, find_registration(sql, method->name, method->is_index));
    *r = (struct registration){sql->methods.registrations, method, release, 1};
    sql->methods.registrations = r;
    return SDB_OK;
}

void sdb__method_unregister(struct sdb_sql *sql, const char *name)
{
    remove_registration(sql, find_registration(sql, name, false));
}

/* ---- shared state -------------------------------------------------------------------------- */

struct method_state {
    struct method_state *next;
    const struct method_state_type *type;
    uint64_t data[];
};

void *sdb__method_state(const struct sdb_sql *sql, const struct method_state_type *type)
{
    struct method_state *state = sql->methods.states;

    while (state && state->type != type) state = state->next;
    return state ? state->data : NULL;
}

void *sdb__method_state_add(struct sdb_sql *sql, const struct method_state_type *type)
{
    struct method_state *state = sdb__mem_zalloc(sql->allocator, 1, sizeof *state + type->size);

    if (!state) return NULL;
    *state = (struct method_state){sql->methods.states, type};
    sql->methods.states = state;
    return state->data;
}

/* ---- closing ------------------------------------------------------------------------------ */

static void free_opened(struct sdb_sql *sql, struct opened *o)
{
    struct opened **at = &sql->methods.instances;

    while (*at && *at != o) at = &(*at)->next;
    if (*at) *at = o->next;
    sql->methods.generation++;
    nested_free(o->key_lookup);
    put_registration(sql, o->registration);
    sdb__keyspace_holds_done(&o->holds, sql->allocator);
    sdb__arena_done(&o->key_texts);
    sdb__arena_done(&o->arena);
    sdb__mem_free(sql->allocator, o);
}

/* `close` may run SQL, which may open and close others, so the search starts over each time. */
void sdb__instances_collect(struct sdb_sql *sql)
{
    for (struct opened *o = sql->methods.instances; o;) {
        if (!o->is_retired || o->users || o->busy || o->instance.txn) {
            o = o->next;
            continue;
        }
        o->users++;
        sdb__status_aside_begin();
        o->instance.method->close(&o->instance);
        sdb__status_aside_end();
        free_opened(sql, o);
        o = sql->methods.instances;
    }
}

bool sdb__method_is_registered(const struct sdb_sql *sql, const char *name)
{
    return find_registration(sql, name, false) != NULL;
}

void sdb__instance_put(struct opened *opened)
{
    if (!--opened->users && opened->is_retired) sdb__instances_collect(opened->instance.sql);
}

void sdb__instances_retire(struct sdb_sql *sql, int database, const sdb_keyspace *keyspace)
{
    if (!sql->methods.instances) return;
    for (struct opened *o = sql->methods.instances; o; o = o->next)
        if (o->instance.database == database &&
            (!keyspace || o->instance.keyspaces[0] == keyspace))
            o->is_retired = true;
    sql->methods.generation++;
    sdb__instances_collect(sql);
    /* One that is still in use may outlive the database. */
    for (struct opened *o = sql->methods.instances; o && !keyspace; o = o->next)
        if (o->instance.database == database)
            sdb__keyspace_holds_end(&o->holds, o->instance.db, true);
}

void sdb__methods_close_idle(struct sdb_sql *sql)
{
    for (struct opened *o = sql->methods.instances; o; o = o->next)
        if (!o->users && !o->instance.txn) o->is_retired = true;
    sql->methods.generation++;
    sdb__instances_collect(sql);
}

void sdb__methods_done(struct sdb_sql *sql)
{
    for (int database = 0; database < DATABASES_MOST; database++)
        sdb__instances_retire(sql, database, NULL);
    while (sql->methods.registrations) remove_registration(sql, sql->methods.registrations);
    while (sql->methods.states) {
        struct method_state *state = sql->methods.states;

        sql->methods.states = state->next;
        state->type->done(state->data);
        sdb__mem_free(sql->allocator, state);
    }
}

/* Retires the idle instances of objects that were dropped or renamed, perhaps by others. */
static void retire_outdated(struct sdb_sql *sql)
{
    for (struct opened *o = sql->methods.instances; o; o = o->next) {
        const struct instance *i = &o->instance;

        if (!o->text || o->users || i->txn ||
            sdb__schema_defines(sql->schema, i->database, i->keyspaces[0], o->text))
            continue;
        o->is_retired = true;
        sql->methods.generation++;
    }
    sdb__instances_collect(sql);
}

/* ---- opening ------------------------------------------------------------------------------ */

void sdb__method_keyspace_name(const sdb_keyspace *first, unsigned number,
                               char out[SDB_KEYSPACE_NAME_MAX + 1])
{
    (void)snprintf(out, SDB_KEYSPACE_NAME_MAX + 1, "%s%c%u", sdb_keyspace_name(first),
                   EXTRA_KEYSPACE_MARK, number);
}

static sdb_status keep(struct opened *o, const char *text, const char **out)
{
    *out = text ? sdb__string_keep(&o->arena, text, strlen(text)) : NULL;
    return *out || !text ? SDB_OK : SDB_NOMEM;
}

static sdb_status keep_arguments(struct opened *o, const struct method_spec *spec)
{
    const char **args = sdb__arena_alloc(&o->arena, (spec->arg_count + 1) * sizeof *args);

    if (!args) return SDB_NOMEM;
    for (unsigned i = 0; i < spec->arg_count; i++) TRY(keep(o, spec->args[i], &args[i]));
    args[spec->arg_count] = NULL;
    o->instance.args = args;
    o->instance.arg_count = spec->arg_count;
    return SDB_OK;
}

static sdb_status keep_keys(struct opened *o, const struct index *index)
{
    const char **keys = sdb__arena_alloc(&o->arena, 2 * sizeof *keys * index->count);

    if (!keys) return SDB_NOMEM;
    o->instance.key_types = keys + index->count;
    for (unsigned i = 0; i < index->count; i++) {
        const int column = index->parts[i].column;

        TRY(keep(o, column >= 0 ? index->table->columns[column].name : NULL, &keys[i]));
        TRY(keep(o, column >= 0 ? index->table->columns[column].type : "",
                 &keys[index->count + i]));
    }
    o->instance.keys = keys;
    o->instance.key_count = index->count;
    TRY(keep(o, index->table->name, &o->instance.table));
    return sdb__method_plan_queries(o, index);
}

static sdb_status open_keyspaces(struct opened *o, sdb_keyspace *first)
{
    struct instance *instance = &o->instance;
    char name[SDB_KEYSPACE_NAME_MAX + 1];

    instance->keyspaces[0] = first;
    if (!first) return SDB_OK;
    sdb__keyspace_hold(first);
    TRY(sdb__keyspace_holds_add(&o->holds, instance->allocator, first));
    for (unsigned i = 1; i <= instance->method->extra_keyspaces; i++) {
        sdb_status status;

        sdb__method_keyspace_name(first, i, name);
        status = sdb__keyspace_companion_held(first, name, &instance->keyspaces[i]);
        if (status == SDB_NOTFOUND)
            return FAIL(SDB_INVALID, "cannot open %s: its keyspace %s was dropped", instance->name,
                        name);
        TRY(status);
        TRY(sdb__keyspace_holds_add(&o->holds, instance->allocator, instance->keyspaces[i]));
    }
    return SDB_OK;
}

static sdb_keyspace *ref_keyspace(const struct method_ref *ref)
{
    return ref->index ? ref->index->keyspace : ref->table->keyspace;
}

bool sdb__method_predates(const struct method *method, const struct table *table)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1];
    sdb_keyspace *extra;
    sdb_status status;

    if (!method->upgrade_advice) return false;
    sdb__method_keyspace_name(table->keyspace, 1, name);
    ASIDE(status = sdb__keyspace_companion_held(table->keyspace, name, &extra));
    if (status == SDB_OK) sdb__keyspace_release(extra);
    return status == SDB_NOTFOUND;
}

static const char *ref_text(const struct method_ref *ref)
{
    return ref->index ? ref->index->text : ref->table->text;
}

/* The instance outlives the schema, so it parses the definition again. */
static sdb_status keep_definition(struct opened *o)
{
    struct table *table;
    struct parse p;
    size_t size;

    TRY(sdb__parse_statement(&o->arena, o->text, strlen(o->text), &p, &size));
    TRY(sdb__table_define(&p, p.statement->definition, &table));
    o->instance.definition = table;
    o->instance.column_count = table->column_count;
    return SDB_OK;
}

static sdb_status describe(struct opened *o, const struct method_ref *ref)
{
    struct instance *instance = &o->instance;

    TRY(keep(o, ref_text(ref), &o->text));
    TRY(keep(o, ref->table->schema, &instance->schema));
    TRY(keep(o, ref->index ? ref->index->name : ref->table->name, &instance->name));
    TRY(keep_arguments(o, ref_spec(ref)));
    if (ref->index) TRY(keep_keys(o, ref->index));
    if (instance->method->is_engine) TRY(keep_definition(o));
    return open_keyspaces(o, ref_keyspace(ref));
}

static sdb_status call_open(struct sdb_sql *sql, struct opened *o, bool is_new)
{
    struct instance *instance = &o->instance;
    sdb_status status;

    if (sql->methods.depth == METHOD_DEPTH_MAX)
        return FAIL(SDB_LIMIT, "vtable constructor called recursively: %s", instance->name);
    /* The transaction hooks begin after `open`, so it only borrows the transaction. */
    instance->txn = is_new ? sql->txns[instance->database] : NULL;
    sql->methods.depth++;
    status = instance->method->open(instance, is_new);
    sql->methods.depth--;
    instance->txn = NULL;
    if (status != SDB_OK || o->declaration || instance->definition || instance->method->is_index)
        return status;
    instance->method->close(instance);
    return FAIL(SDB_INVALID, "vtable constructor did not declare schema: %s", instance->name);
}

static sdb_status open_instance(struct sdb_sql *sql, const struct method_ref *ref, bool is_new,
                                struct opened **out)
{
    const char *name = ref_spec(ref)->name;
    const struct method *method = sdb__method_of(sql, ref_spec(ref), ref->index != NULL);
    const int database = ref->table->database;
    struct opened *o;
    sdb_status status;

    if (!method)
        return FAIL(SDB_INVALID, "no such %s: %s%s", ref->index ? "index method" : "module", name,
                    sdb__feature_hint(name));
    /* Otherwise a definition could pass a path to read_csv, which only a query may do. */
    if (method->is_eponymous_only && !method->is_user_defined && ref_keyspace(ref))
        return FAIL(SDB_INVALID, "no such module: %s; the built-in %s is only a table function",
                    name, name);
    if (sdb__method_predates(method, ref->table))
        return FAIL(SDB_INVALID, "table %s was stored without the module %s; %s", ref->table->name,
                    name, method->upgrade_advice);
    o = sdb__mem_zalloc(sql->allocator, 1, sizeof *o);
    if (!o) return SDB_NOMEM;
    o->instance = (struct instance){.method = method, .sql = sql, .allocator = sql->allocator,
                                    .db = sql->databases[database].db, .database = database};
    o->arena.allocator = o->key_texts.allocator = sql->allocator;
    o->registration = method->is_engine ? NULL : find_registration(sql, name, ref->index != NULL);
    if (o->registration) o->registration->uses++;
    status = describe(o, ref);
    if (status == SDB_OK) status = call_open(sql, o, is_new);
    if (status != SDB_OK) {
        free_opened(sql, o);
        return status == SDB_NOTFOUND || status > SDB_OK ? SDB_INVALID : status;
    }
    o->next = sql->methods.instances;
    sql->methods.instances = o;
    *out = o;
    return SDB_OK;
}

static struct opened *find_instance(const struct sdb_sql *sql, const struct method_ref *ref)
{
    const sdb_keyspace *keyspace = ref_keyspace(ref);

    for (struct opened *o = sql->methods.instances; o; o = o->next) {
        const struct method *method = o->instance.method;

        if (o->is_retired || o->instance.keyspaces[0] != keyspace) continue;
        o->is_retired = method->is_outdated && method->is_outdated(&o->instance);
        if (o->is_retired) continue;
        if (keyspace ? strcmp(o->text, ref_text(ref)) == 0
                     : o->instance.database == ref->table->database &&
                           sdb__name_compare(o->instance.name, ref->table->name) == 0)
            return o;
    }
    return NULL;
}

sdb_status sdb__instance_get(struct sdb_sql *sql, struct method_ref *ref, bool is_new,
                             struct opened **out)
{
    if (!ref->cached || ref->generation != sql->methods.generation) {
        const unsigned planned = ref->index        ? ref->index->column_count
                                 : ref->table->sql ? ref->table->column_count : 0;
        struct opened *o = find_instance(sql, ref);

        ref->cached = NULL;
        if (o) sdb__guard_module(o->instance.method->name);
        if (o && o->instance.method->needs_connection) sdb__guard_trip();
        if (!o) retire_outdated(sql);
        if (!o) TRY(open_instance(sql, ref, is_new, &o));
        if (planned && planned != o->instance.column_count) {
            session_expire_schema(sql); /* the schema is read again */
            return FAIL(SDB_INVALID, "the columns of %s have changed; run the statement again",
                        o->instance.name);
        }
        ref->cached = o;
        ref->generation = sql->methods.generation;
    }
    *out = ref->cached;
    ref->cached->users++;
    return SDB_OK;
}

/* ---- declared columns --------------------------------------------------------------------- */

/* Removes the word HIDDEN from a column's type, which lies in a writable arena. */
static bool take_hidden(struct column_definition *column)
{
    static const char word[] = "hidden";
    const size_t size = sizeof word - 1;
    char *type = (char *)column->type;

    for (char *at = type; *at; at++) {
        if ((at > type && at[-1] != ' ') || ascii_ncasecmp(at, word, size) != 0 ||
            (at[size] && at[size] != ' '))
            continue;
        if (at[size])
            memmove(at, at + size + 1, strlen(at + size));
        else
            at[at > type ? -1 : 0] = '\0';
        return true;
    }
    return false;
}

/* Constraints in a declaration are not enforced. Only a WITHOUT ROWID table's key counts. */
static sdb_status read_declaration(const struct opened *o, struct arena *arena, const char *text,
                                   struct table **out)
{
    bool is_hidden[COLUMNS_MOST] = {false};
    const struct definition *d;
    unsigned count = 0;
    struct parse p;
    size_t size;

    TRY(sdb__parse_statement(arena, text, strlen(text), &p, &size));
    d = p.statement->kind == STATEMENT_CREATE_TABLE ? p.statement->definition : NULL;
    if (!d || !d->columns || p.params)
        return FAIL(SDB_INVALID, "a virtual table must be declared by CREATE TABLE with columns");
    for (struct column_definition *c = d->columns; c && count < COLUMNS_MOST; c = c->next)
        is_hidden[count++] = take_hidden(c);
    TRY(sdb__table_define(&p, d, out));
    for (unsigned i = 0; i < (*out)->column_count; i++) {
        struct column *column = &(*out)->columns[i];

        if (column->generated)
            return FAIL(SDB_INVALID, "virtual tables cannot use computed columns");
        column->standard = NULL;
        column->not_null = false;
        if (o->registration && !o->instance.method->vectors) column->strict = (struct strict){0};
        column->is_hidden = is_hidden[i];
    }
    return SDB_OK;
}

sdb_status sdb__method_declare(struct instance *instance, const char *text)
{
    struct opened *o = (struct opened *)instance;
    struct arena arena = {.allocator = instance->allocator};
    struct table *table = NULL;
    sdb_status status = read_declaration(o, &arena, text, &table);

    if (status == SDB_OK && table && table->without_rowid && table->key_count != 1 &&
        instance->method->write)
        status = FAIL(SDB_INVALID, "a writable WITHOUT ROWID virtual table needs a primary key "
                      "of one column");
    if (status == SDB_OK && table) {
        instance->column_count = table->column_count;
        instance->without_rowid = table->without_rowid;
        status = keep(o, text, &o->declaration);
    }
    sdb__arena_done(&arena);
    return status;
}

/* The columns that a table engine declares keep the defaults and constraints of the definition. */
static void keep_constraints(struct table *table, struct table *declared)
{
    for (unsigned i = 0; i < table->column_count && i < declared->column_count; i++) {
        struct column column = table->columns[i];

        column.affinity = declared->columns[i].affinity;
        column.collation = declared->columns[i].collation;
        column.strict = declared->columns[i].strict;
        declared->columns[i] = column;
    }
    table->strict = declared->strict;
}

sdb_status sdb__method_connect(const struct schema *schema, struct arena *arena,
                               struct table *table, struct index *index)
{
    struct method_ref ref = {.table = table, .index = index};
    struct table *declared = NULL;
    struct opened *o;
    sdb_status status = SDB_OK;

    if (index ? index->is_connected : table->sql != NULL) return SDB_OK;
    TRY(sdb__instance_get(schema->sql, &ref, false, &o));
    if (o->declaration) {
        const char *text = sdb__string_keep(arena, o->declaration, strlen(o->declaration));

        status = text ? read_declaration(o, arena, text, &declared) : SDB_NOMEM;
    }
    if (status == SDB_OK && index) {
        index->columns = declared ? declared->columns : NULL;
        index->column_count = declared ? declared->column_count : 0;
        index->is_connected = true;
    } else if (status == SDB_OK && !declared && o->instance.definition) {
        table->is_readonly = !o->instance.method->write;
        table->sql = schema->sql;
    } else if (status == SDB_OK && declared) {
        if (o->instance.definition) keep_constraints(table, declared);
        table->columns = declared->columns;
        table->column_count = declared->column_count;
        table->without_rowid = declared->without_rowid;
        table->key = declared->key;
        table->key_count = declared->key_count;
        table->key_number = declared->key_number;
        table->computes_hidden = o->instance.method->computes_hidden;
        table->is_readonly = !o->instance.method->write;
        table->is_direct_only = o->instance.is_direct_only;
        table->needs_trust = o->instance.needs_trust;
        table->sql = schema->sql;
    }
    sdb__instance_put(o);
    return status;
}

/* ---- one method's use of another ---------------------------------------------------------- */

sdb_status sdb__method_use(struct run *run, const char *schema, const char *name,
                           struct instance **out)
{
    const int database = sdb__schema_database(run->schema, schema);
    struct method_ref ref = {0};
    struct opened *o;
    sdb_status status;

    if (database == DATABASES_MOST) return SDB_NOTFOUND;
    TRY(sdb__schema_parse(run->schema, NULL));
    ref.index = sdb__schema_index(run->schema, database, name);
    ref.table = ref.index ? ref.index->table : sdb__schema_table(run->schema, database, name);
    if (!ref.table || !ref_spec(&ref)) return SDB_NOTFOUND;
    TRY(sdb__use_check_read(run->sql, ref.table));
    TRY(sdb__instance_get(run->sql, &ref, false, &o));
    status = sdb__instance_begin_read(o, instance_txn(&o->instance, run));
    if (status == SDB_OK)
        *out = &o->instance;
    else
        sdb__instance_put(o);
    return status;
}

void sdb__method_unuse(struct instance *instance)
{
    if (instance) sdb__instance_put((struct opened *)instance);
}

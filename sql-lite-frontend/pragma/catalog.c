/* SPDX-License-Identifier: Apache-2.0 */
/* catalog.c: rows made of the schema when a statement is prepared that wants them. */
#include "sql-lite-frontend/pragma/catalog.h"

#include <string.h>
#include <strings.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/ops/operators.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/exec/own.h"
#include "sql-lite-frontend/exec/builtin.h"
#include "sql-lite-frontend/dml/references.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/func/table/rowsource.h"
#include "sql-lite-frontend/pragma/catalog_shadow.h"
#include "sql-lite-frontend/pragma/listing.h"
#include "sql-lite-frontend/resolve/method_resolve.h"

static struct value text(const char *s)
{
    return s ? value_text(s, strlen(s)) : value_null();
}

static void add(struct listing *list, const struct value *values)
{
    sdb__listing_add(list, values);
}

/*
 * The trigger of a table that was made behind `last`, or first (NULL). The newest fires first: who
 * makes them anew as they are listed has them fire in the same order.
 */
static const struct trigger *made_next(const struct trigger *first, const struct trigger *last)
{
    const struct trigger *next = NULL;

    for (const struct trigger *r = first; r != last; r = r->next) next = r;
    return next;
}

/* The last is the number of a row. */
static const char *const schema_columns[] = {"type", "name", "tbl_name", "rootpage", "sql", ""};
static const char *const schema_types[] = {"TEXT", "TEXT", "TEXT", "INT", "TEXT", "INTEGER"};

void sdb__catalog_declare(struct fact *columns)
{
    for (size_t i = 0; i < sizeof schema_types / sizeof *schema_types; i++) {
        columns[i].type = schema_types[i];
        columns[i].hidden = !*schema_columns[i];
    }
}

/* Programs take page 1 for that of sqlite_schema itself, and skip a table that has it. */
static struct value root_page(uint32_t id)
{
    return value_int(id ? (int64_t)id + 1 : 0);
}

static void add_triggers(struct listing *list, const struct trigger *first, int database)
{
    for (const struct trigger *r = NULL; (r = made_next(first, r)) != NULL;)
        if (r->database == database)
            add(list, (const struct value[]){text("trigger"), text(r->name),
                                             text(r->table ? r->table->name : r->on), value_int(0),
                                             text(r->text), value_int(r->id)});
}

struct select *sdb__catalog_schema(struct parse *p, const struct schema *schema, int database,
                                   const char *name)
{
    struct listing list;

    database = sdb__catalog_of(database, name);
    if (database == DATABASE_ANY || database == DATABASES_MOST) return NULL;
    if (!schema_complete(p, schema)) return NULL;
    list = sdb__listing_begin(p, schema_columns, 6);
    for (const struct table *t = schema->tables; t; t = t->next) {
        bool own = t->database == database, has_pages = !t->is_view && !table_is_virtual(t);

        if (own)
            add(&list, (const struct value[]){text(t->is_view ? "view" : "table"), text(t->name),
                                              text(t->name),
                                              root_page(has_pages ? t->id : 0),
                                              text(t->text), value_int(t->id)});
        for (const struct shadow_table *s = own ? sdb__shadow_listed(p, schema, t) : NULL; s;
             s = s->next)
            add(&list, (const struct value[]){text("table"), text(s->name), text(s->name),
                                              value_null(), text(s->text), value_int(t->id)});
        for (const struct index *i = own ? t->indexes : NULL; i; i = i->next)
            add(&list, (const struct value[]){text("index"), text(i->name), text(t->name),
                                              root_page(i->id), text(i->text),
                                              value_int(i->id)});
        add_triggers(&list, t->triggers, database);
    }
    add_triggers(&list, schema->strays, database);
    return sdb__listing_select(&list);
}

/* ---- PRAGMA ------------------------------------------------------------------------------- */

/* The place that a column has in the primary key; 0: none. */
static int64_t place_in_key(const struct table *table, unsigned column)
{
    const struct part *parts = table->key;
    unsigned count = table->key_count;

    for (const struct index *i = table->indexes; i && !parts; i = i->next)
        if (i->origin == ORIGIN_PRIMARY) {
            parts = i->parts;
            count = i->count;
        }
    for (unsigned k = 0; k < count; k++)
        if (parts[k].column == (int)column) return k + 1;
    return table->columns[column].is_key;
}

static struct value type_of(const char *type)
{
    return text(type ? sdb__type_reported(type) : "");
}

/* The declared type, unless a compound has dropped the affinity that this type implies. */
static struct value view_column_type(const struct fact *column)
{
    const bool is_dropped = column->affinity == AFFINITY_BLOB && column->type &&
                            column->strict.type != STRICT_ANY &&
                            sdb__affinity_of(column->type) != AFFINITY_BLOB;

    if (!column->type && strict_is_own(column->strict))
        return text(sdb__strict_base_name(column->strict));
    if (!column->type && column->origin) return type_of(column->origin->type);
    return type_of(is_dropped ? "BLOB" : column->type);
}

/* Without the brackets of DEFAULT (…): programs put their own around it. */
static struct value standard_of(struct parse *p, const struct column *c)
{
    const char *at = c->standard_text, *end, *copy;

    if (!at || *at != '(') return text(at);
    end = at + strlen(at) - 1;
    at += 1 + strspn(at + 1, " \t\r\n");
    while (end > at && strchr(" \t\r\n", end[-1])) end--;
    copy = sdb__string_keep(p->arena, at, (size_t)(end - at));
    if (!copy) p->status = SDB_NOMEM;
    return text(copy);
}

/* Those of sqlite_schema, which is no table. */
static void list_own_columns(struct listing *list)
{
    for (unsigned i = 0; *schema_columns[i]; i++)
        add(list, (const struct value[]){
                      value_int(i), text(schema_columns[i]), text(schema_types[i]),
                      value_int(0), text(NULL), value_int(0), value_int(0)});
}

/* `all`: those that are computed, too, and which those are. */
static void list_columns(struct listing *list, const struct schema *schema,
                         const struct table *table, bool all)
{
    const struct fact *facts;
    unsigned count = 0;

    if (table && table->is_view) {
        facts = sdb__catalog_view(list->p, schema, table, &count);
        for (unsigned i = 0; i < count; i++)
            add(list, (const struct value[]){
                          value_int(i), text(facts[i].name), view_column_type(&facts[i]),
                          value_int(0), text(NULL), value_int(0), value_int(0)});
        return;
    }
    for (unsigned i = 0; table && i < table->column_count; i++) {
        const struct column *c = &table->columns[i];

        if ((c->generated || c->is_hidden) && !all) continue;
        add(list, (const struct value[]){value_int(count++), text(c->name), type_of(c->type),
                                         value_int(c->not_null), standard_of(list->p, c),
                                         value_int(place_in_key(table, i)),
                                         value_int(c->generated ? 2 + c->stored : c->is_hidden)});
    }
}

static void add_index(struct listing *list, int64_t number, const struct index *i)
{
    static const char *const origins[] = {"c", "u", "pk"};

    add(list, (const struct value[]){value_int(number), text(i->name), value_int(i->unique),
                                     text(origins[i->origin]), value_int(i->where != NULL)});
}

/* The newest first, as SQLite has them. */
static void list_indexes(struct listing *list, struct table *table)
{
    const struct index **indexes = table ? sdb__table_indexes(list->p->arena, table) : NULL;
    unsigned count = 0, newer;
    struct index key;

    if (table && !indexes) list->p->status = SDB_NOMEM;
    if (!indexes) return;
    while (indexes[count]) count++;
    newer = table->without_rowid ? count + 1 - table->key_number : count;
    for (unsigned i = 0; i < newer && i < count; i++) add_index(list, i, indexes[i]);
    if (!table->without_rowid) return;
    key = table_key(table);
    key.name = sdb__constraint_name(list->p, table, table->key_number);
    add_index(list, newer, &key);
    for (unsigned i = newer; i < count; i++) add_index(list, i + 1, indexes[i]);
}

static void list_parts(struct listing *list, const struct index *index)
{
    for (unsigned i = 0; index && i < index->count; i++) {
        int column = index->parts[i].column;

        add(list, (const struct value[]){
                      value_int(i), value_int(column),
                      text(column >= 0 ? index->table->columns[column].name : NULL)});
    }
}

static void add_part(struct listing *list, int64_t number, const struct index *index,
                     const struct part *part, bool is_key)
{
    const char *name = part->column >= 0 ? index->table->columns[part->column].name : NULL;
    const char *collation = part->collation_text;

    if (!collation && name) collation = index->table->columns[part->column].collation_text;
    if (!collation && part->collation == ORDERED_TIMESTAMP) collation = "BINARY"; /* as declared */
    if (!collation) collation = sdb__collation_name((enum ordered_text)part->collation);
    add(list, (const struct value[]){
                  value_int(number), value_int(part->column), text(name),
                  value_int(part->descending), text(collation), value_int(is_key)});
}

static bool has_column(const struct index *index, int column)
{
    for (unsigned i = 0; i < index->count; i++)
        if (index->parts[i].column == column) return true;
    return false;
}

/* For index_info, or with `is_whole` for index_xinfo. */
static void list_view_parts(struct listing *list, const struct schema *schema,
                            const struct index *index, bool is_whole)
{
    unsigned count;
    const struct fact *columns = sdb__catalog_view(list->p, schema, index->table, &count);

    for (unsigned i = 0; i < index->count; i++) {
        const struct part *part = &index->parts[i];
        const char *name = view_part_name(part), *collation = part->collation_text;
        unsigned at = 0;

        while (at < count && sdb__name_compare(columns[at].name, name) != 0) at++;
        if (is_whole && !collation)
            collation = at < count && columns[at].collation < ORDERED_TIMESTAMP
                            ? sdb__collation_name((enum ordered_text)columns[at].collation)
                            : "BINARY";
        add(list, (const struct value[]){
                      value_int(i), at < count ? value_int(at) : value_null(),
                      text(at < count ? columns[at].name : name), value_int(part->descending),
                      text(collation), value_int(1)});
    }
}

/* The same with how they are ordered, and behind them what leads to the row, or its rest. */
static void list_parts_whole(struct listing *list, const struct index *index)
{
    static const struct part number = {.column = ROWID};
    const struct table *table = index ? index->table : NULL;
    int64_t at = 0;

    for (unsigned i = 0; index && i < index->count; i++)
        add_part(list, at++, index, &index->parts[i], true);
    if (table && !table->without_rowid) {
        add_part(list, at, index, &number, false);
    } else if (table && index->keyspace == table->keyspace) {
        for (unsigned i = 0; i < table->column_count; i++) {
            const struct part rest = {.column = (int)i, .collation = table->columns[i].collation};

            if (!has_column(index, (int)i)) add_part(list, at++, index, &rest, false);
        }
    } else if (table) {
        for (unsigned i = 0; i < table->key_count; i++)
            if (!has_column(index, table->key[i].column))
                add_part(list, at++, index, &table->key[i], false);
    }
}

static void list_tables(struct listing *list, const struct schema *schema, int database,
                        const char *name)
{
    for (int i = 0; i < DATABASES_MOST; i++) {
        const char *own = i == DATABASE_TEMP ? "sqlite_temp_schema" : "sqlite_schema";

        if (schema->names[i] && (database == DATABASE_ANY || database == i) &&
            (!*name || sdb__name_compare(own, name) == 0))
            add(list, (const struct value[]){text(schema->names[i]), text(own), text("table"),
                                             value_int(5), value_int(0), value_int(0)});
    }
    for (const struct table *t = schema->tables; t; t = t->next) {
        unsigned columns = t->column_count;

        if (t->is_view || t->spec) (void)sdb__catalog_view(list->p, schema, t, &columns);
        if (t->spec) columns = t->column_count;
        if ((database == DATABASE_ANY || t->database == database) &&
            (!*name || sdb__name_compare(t->name, name) == 0))
            add(list, (const struct value[]){
                          text(t->schema), text(t->name),
                          text(t->is_view ? "view" : table_is_virtual(t) ? "virtual" : "table"),
                          value_int(columns), value_int(t->without_rowid),
                          value_int(t->strict)});
    }
}

static const char *engine_name(struct parse *p, const struct table *t)
{
    if (t->spec) return sdb__method_lower_case(p, t->spec->name);
    return t->engine == SDB_ENGINE_BTREE ? "btree" : "lsm";
}

static void list_engines(struct listing *list, const struct schema *schema, int database,
                         const char *name)
{
    for (const struct table *t = schema->tables; t; t = t->next) {
        const char *engine;

        if (t->is_view || (database != DATABASE_ANY && t->database != database) ||
            (*name && sdb__name_compare(t->name, name) != 0))
            continue;
        engine = engine_name(list->p, t);
        if (engine) add(list, (const struct value[]){text(t->schema), text(t->name), text(engine)});
    }
}

static void list_databases(struct listing *list, const struct schema *schema)
{
    for (int i = 0; i < DATABASES_MOST; i++) {
        const char *path = schema->paths[i];

        if (path)
            add(list, (const struct value[]){value_int(i), text(schema->names[i]),
                                             text(strcmp(path, ":memory:") == 0 ? "" : path)});
    }
}

/* The last that was written has number 0, and comes first. */
static void list_references(struct listing *list, const struct table *table)
{
    static const char *const actions[] = {"NO ACTION", "RESTRICT", "CASCADE", "SET NULL",
                                          "SET DEFAULT"};
    unsigned count = table ? sdb__references_count(table) : 0;

    for (unsigned number = 0; number < count; number++) {
        const struct reference *r = table->references;
        const struct item *target;

        for (unsigned i = number + 1; i < count; i++) r = r->next;
        target = r->target.first;
        for (unsigned i = 0; i < r->count; i++) {
            add(list, (const struct value[]){
                          value_int(number), value_int(i), text(r->parent),
                          text(table->columns[r->columns[i]].name),
                          text(target ? target->name : NULL), text(actions[r->actions.on_update]),
                          text(actions[r->actions.on_delete]), text("NONE")});
            target = target ? target->next : NULL;
        }
    }
}

/* ---- what the library and the connection have --------------------------------------------- */

/* The name of the collation that a function of the program's stands for; NULL: it is none. */
static const char *collation_of(const struct own_function *f)
{
    const size_t size = strlen("collate ");

    return ascii_ncasecmp(f->own.name, "collate ", size) == 0 ? f->own.name + size : NULL;
}

/* A row for each number of arguments, or one with -1 for any. */
static void add_function(struct listing *list, const struct function *f, bool is_built_in)
{
    enum { DETERMINISTIC = 0x800 }; /* SQLite's flag */
    const char *type = f->scalar ? "s" : f->window || function_value(f) ? "w" : "a";
    bool any = f->most == ARGS_MOST && f->least < f->most;

    for (int count = any ? -1 : f->least; count <= (any ? -1 : f->most); count++)
        add(list, (const struct value[]){
                      text(f->name), value_int(is_built_in), text(type), text("utf8"),
                      value_int(count),
                      value_int(f->scalar && f->purity != IMPURE ? DETERMINISTIC : 0)});
}

/* Not those that only stand for a PRAGMA, or for RAISE. */
static void list_functions(struct listing *list, const struct schema *schema)
{
    const struct function *some;

    for (size_t i = 0; (some = sdb__function_list(i)) != NULL; i++)
        for (const struct function *f = some; f->name && some != sdb__functions_verify; f++)
            if (strcmp(f->name, "raise") != 0) add_function(list, f, true);
    for (size_t i = 0; sdb__builtin_at(i); i++)
        if (sdb__builtin_at(i)->scalar) add_function(list, sdb__builtin_at(i), true);
    for (const struct own_function *f = schema->functions; f; f = f->next)
        if (!f->removed && !f->own.rows && !collation_of(f))
            add_function(list, &f->function, false);
}

static void list_collations(struct listing *list, const struct schema *schema)
{
    int64_t at = 0;

    for (const struct own_function *f = schema->functions; f; f = f->next)
        if (!f->removed && collation_of(f))
            add(list, (const struct value[]){value_int(at++), text(collation_of(f))});
    for (int i = ORDERED_DECIMAL; i >= 0; i--) /* those of times are internal */
        add(list, (const struct value[]){value_int(at++),
                                         text(sdb__collation_name((enum ordered_text)i))});
}

/* Functions that stand in FROM are modules in SQLite. */
static void list_modules(struct listing *list, const struct schema *schema)
{
    static const char *const built_in[] = {"generate_series", "json_each", "json_tree",
                                           "jsonb_each", "jsonb_tree"};

    for (size_t i = 0; i < sizeof built_in / sizeof *built_in; i++)
        add(list, (const struct value[]){text(built_in[i])});
    for (const struct own_function *f = schema->functions; f; f = f->next)
        if (!f->removed && f->own.rows) add(list, (const struct value[]){text(f->own.name)});
    for (unsigned i = 0; sdb__method_name(schema->sql, i); i++)
        add(list, (const struct value[]){text(sdb__method_name(schema->sql, i))});
}

static void list_names(struct listing *list, const char *(*name)(int64_t number))
{
    for (int64_t i = 0; name(i); i++) add(list, (const struct value[]){text(name(i))});
}

/* ---- answers ------------------------------------------------------------------------------ */

const char *sdb__catalog_argument(const struct statement *pragma)
{
    const struct expr *x = pragma->expr;

    if (!x) return "";
    if (x->kind == EXPR_NAME) return x->name;
    return x->kind == EXPR_VALUE && x->value.type == VALUE_TEXT ? (const char *)x->value.data : "";
}

const char *const sdb__plan_names[PLAN_WIDTH] = {"id", "parent", "notused", "detail"};

struct select *sdb__catalog_plan(struct parse *p, const struct plan_line *lines, unsigned count)
{
    struct listing list = sdb__listing_begin(p, sdb__plan_names, PLAN_WIDTH);

    for (unsigned i = 0; i < count; i++)
        add(&list, (const struct value[]){value_int(i + 1), value_int(lines[i].parent),
                                          value_int(0), text(lines[i].text)});
    return sdb__listing_select(&list);
}

struct select *sdb__catalog_value(struct parse *p, const char *name, struct value value)
{
    const char **names = sdb__parse_alloc(p, sizeof *names);
    struct listing list;

    *names = name;
    list = sdb__listing_begin(p, names, 1);
    add(&list, (const struct value[]){value});
    return sdb__listing_select(&list);
}

struct select *sdb__catalog_text(struct parse *p, const char *name, const char *text)
{
    return sdb__catalog_value(p, name, value_text(text, strlen(text)));
}

/* Those that list what there is; each is a function in FROM, too. */
enum list_kind { LIST_TABLE, LIST_TABLE_WHOLE, LIST_INDEXES, LIST_INDEX, LIST_INDEX_WHOLE,
                 LIST_REFERENCES, LIST_TABLES, LIST_DATABASES, LIST_FUNCTIONS, LIST_COLLATIONS,
                 LIST_MODULES, LIST_PRAGMAS, LIST_TRAITS, LIST_ENGINES, LIST_KINDS };

static const char *const columns[] = {"cid", "name", "type", "notnull", "dflt_value", "pk",
                                      "hidden"};
static const char *const indexes[] = {"seq", "name", "unique", "origin", "partial"};
static const char *const parts[] = {"seqno", "cid", "name", "desc", "coll", "key"};
static const char *const references[] = {"id", "seq", "table", "from", "to", "on_update",
                                         "on_delete", "match"};
static const char *const tables[] = {"schema", "name", "type", "ncol", "wr", "strict"};
static const char *const engines[] = {"schema", "name", "engine"};
static const char *const databases[] = {"seq", "name", "file"};
static const char *const functions[] = {"name", "builtin", "type", "enc", "narg", "flags"};
static const char *const collations[] = {"seq", "name"};
static const char *const named[] = {"name"};
static const char *const traits[] = {"compile_options"};

static sdb_status list_rows(struct run *run, struct rowset *rows, const struct value *const *args,
                            unsigned count, int kind);

static const struct row_function lists[LIST_KINDS] = {
    [LIST_TABLE] = {"pragma_table_info", 1, 2, columns, 6, list_rows, LIST_TABLE, NULL},
    [LIST_TABLE_WHOLE] = {"pragma_table_xinfo", 1, 2, columns, 7, list_rows,
                          LIST_TABLE_WHOLE, NULL},
    [LIST_INDEXES] = {"pragma_index_list", 1, 2, indexes, 5, list_rows, LIST_INDEXES, NULL},
    [LIST_INDEX] = {"pragma_index_info", 1, 2, parts, 3, list_rows, LIST_INDEX, NULL},
    [LIST_INDEX_WHOLE] = {"pragma_index_xinfo", 1, 2, parts, 6, list_rows, LIST_INDEX_WHOLE, NULL},
    [LIST_REFERENCES] = {"pragma_foreign_key_list", 1, 2, references, 8, list_rows,
                         LIST_REFERENCES, NULL},
    [LIST_TABLES] = {"pragma_table_list", 0, 2, tables, 6, list_rows, LIST_TABLES, NULL},
    [LIST_ENGINES] = {"pragma_table_engine", 0, 2, engines, 3, list_rows, LIST_ENGINES, NULL},
    [LIST_DATABASES] = {"pragma_database_list", 0, 0, databases, 3, list_rows,
                        LIST_DATABASES, NULL},
    [LIST_FUNCTIONS] = {"pragma_function_list", 0, 0, functions, 6, list_rows,
                        LIST_FUNCTIONS, NULL},
    [LIST_COLLATIONS] = {"pragma_collation_list", 0, 0, collations, 2, list_rows,
                         LIST_COLLATIONS, NULL},
    [LIST_MODULES] = {"pragma_module_list", 0, 0, named, 1, list_rows, LIST_MODULES, NULL},
    [LIST_PRAGMAS] = {"pragma_pragma_list", 0, 0, named, 1, list_rows, LIST_PRAGMAS, NULL},
    [LIST_TRAITS] = {"pragma_compile_options", 0, 0, traits, 1, list_rows, LIST_TRAITS, NULL},
};

const struct row_function *sdb__catalog_function(const char *name)
{
    for (int i = 0; i < LIST_KINDS; i++)
        if (sdb__name_compare(lists[i].name, name) == 0) return &lists[i];
    return sdb__setting_function(name);
}

/* A primary key as it is listed: a part that is written again orders nothing. */
static struct index listed_key(struct parse *p, struct table *table)
{
    struct index key = table_key(table);

    key.parts = sdb__parse_array(p, table->key_count, sizeof *key.parts);
    key.count = 0;
    for (unsigned i = 0; key.parts && i < table->key_count; i++) {
        const struct part *part = &table->key[i], *first = table->key;

        while (!parts_are_alike(first, part)) first++;
        if (first == part) key.parts[key.count++] = *part;
    }
    return key;
}

/* The table WITHOUT ROWID whose primary key is called so in the list of its indexes; or NULL. */
static struct table *table_of_key(struct parse *p, const struct schema *schema, int database,
                                  const char *name)
{
    for (struct table *t = schema->tables; t; t = t->next) {
        const char *own = t->without_rowid ? sdb__constraint_name(p, t, t->key_number) : NULL;

        if (own && (database == DATABASE_ANY || t->database == database) &&
            sdb__name_compare(own, name) == 0)
            return t;
    }
    return NULL;
}

static struct listing make_list(struct parse *p, const struct schema *schema, int kind,
                                int database, const char *name)
{
    struct listing list = sdb__listing_begin(p, lists[kind].columns, lists[kind].width);
    struct table *table = sdb__schema_table(schema, database, name);
    const struct index *index = sdb__schema_index(schema, database, name);
    struct index key;

    if (kind == LIST_TABLE || kind == LIST_TABLE_WHOLE) {
        table = sdb__method_listed_table(p, schema, database, name);
        if (!table) table = sdb__shadow_definition(p, schema, database, name);
    }
    if (!index && !table && (kind == LIST_INDEX || kind == LIST_INDEX_WHOLE))
        table = table_of_key(p, schema, database, name);
    if (!index && table && table->without_rowid && !table->spec) {
        key = listed_key(p, table);
        index = &key;
    }
    if ((kind == LIST_TABLE || kind == LIST_TABLE_WHOLE) && database != DATABASES_MOST &&
        sdb__catalog_of(database, name) != DATABASE_ANY)
        list_own_columns(&list);
    if (index && index->table->is_view && (kind == LIST_INDEX || kind == LIST_INDEX_WHOLE)) {
        list_view_parts(&list, schema, index, kind == LIST_INDEX_WHOLE);
        return list;
    }
    switch (kind) {
    case LIST_TABLE: list_columns(&list, schema, table, false); break;
    case LIST_TABLE_WHOLE: list_columns(&list, schema, table, true); break;
    case LIST_INDEXES: list_indexes(&list, table); break;
    case LIST_INDEX: list_parts(&list, index); break;
    case LIST_INDEX_WHOLE: list_parts_whole(&list, index); break;
    case LIST_REFERENCES: list_references(&list, table); break;
    case LIST_ENGINES: list_engines(&list, schema, database, name); break;
    case LIST_DATABASES: list_databases(&list, schema); break;
    case LIST_FUNCTIONS: list_functions(&list, schema); break;
    case LIST_COLLATIONS: list_collations(&list, schema); break;
    case LIST_MODULES: list_modules(&list, schema); break;
    case LIST_PRAGMAS: list_names(&list, sdb__pragma_name); break;
    case LIST_TRAITS: list_names(&list, sdb_sql_trait); break;
    default: list_tables(&list, schema, database, name);
    }
    return list;
}

static sdb_status name_of(struct arena *arena, const struct value *value, const char **out)
{
    struct value name;

    TRY(sdb__value_to_text(arena, value, &name));
    *out = sdb__string_keep(arena, name.data, name.size);
    return *out ? SDB_OK : SDB_NOMEM;
}

sdb_status sdb__catalog_place(const struct run *run, const struct value *argument,
                              int *out_database)
{
    struct arena arena = {.allocator = run->allocator};
    const char *name = NULL;
    sdb_status status = SDB_OK;

    if (argument && argument->type != VALUE_NULL) status = name_of(&arena, argument, &name);
    *out_database = sdb__schema_database(run->schema, name);
    sdb__arena_done(&arena);
    return status;
}

static sdb_status list_rows(struct run *run, struct rowset *rows, const struct value *const *args,
                            unsigned count, int kind)
{
    struct arena arena = {.allocator = run->allocator};
    struct parse p = {.arena = &arena};
    const char *name = "";
    int place = DATABASE_ANY;
    sdb_status status = count ? name_of(&arena, args[0], &name) : SDB_OK;

    if (status == SDB_OK && count > 1) status = sdb__catalog_place(run, args[1], &place);
    if (status == SDB_OK) status = sdb__schema_parse(run->schema, NULL);
    if (status == SDB_OK) {
        const struct listed_row *row = make_list(&p, run->schema, kind, place, name).first;

        for (status = p.status; row && status == SDB_OK; row = row->next)
            status = sdb__rowset_copy(rows, run, row->values);
    }
    sdb__arena_done(&arena);
    return status;
}

struct select *sdb__catalog_pragma(struct parse *p, const struct schema *schema,
                                   const struct statement *pragma)
{
    if (!schema_complete(p, schema)) return NULL;
    for (int i = 0; i < LIST_KINDS; i++)
        if (sdb__name_compare(lists[i].name + strlen("pragma_"), pragma->name) == 0) {
            const struct listing list =
                make_list(p, schema, i, sdb__schema_database(schema, pragma->schema),
                          sdb__catalog_argument(pragma));

            return sdb__listing_select(&list);
        }
    return sdb__catalog_check_query(p, schema, pragma->name, pragma->schema,
                                    sdb__catalog_argument(pragma));
}

/* SPDX-License-Identifier: Apache-2.0 */
/* translate_names.c: finds the kind of the column that a name means (translate.h). */
#include "sql-lite-frontend/ddl/rename.h"
#include "sql-lite-frontend/ddl/translate.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/resolve/resolve.h"

/* Beyond these, a name may be anything. Each view can read the one before it several times. */
enum { LOOKUPS_MAX = 24, LOOKUP_STEPS_MAX = 20000, KIND_UNKNOWN = KIND_ANY | KIND_OTHER };

/* ---- strings in double quotes ------------------------------------------------------------- */

struct string_watcher {
    struct watching watching;
    struct translator *translator;
};

static void requote_string(struct watching *watching, uint32_t at)
{
    struct translator *t = ((struct string_watcher *)watching)->translator;
    struct edited_token *token = sdb__edits_at(&t->subject->edits, at);

    assert(*token->token.text == '"');
    sdb__translate_requote(t, token, '\'');
}

static sdb_status resolve_watched(const struct standardizer *z, const struct subject *s,
                                  struct watching *watching)
{
    struct parse p;
    struct resolver r = {.p = &p, .schema = z->schema, .watch = watching,
                         .only = resolver_only(z->database), .within = s->name};
    sdb_status status;
    size_t size;

    if (s->trigger) {
        z->sql->watching = watching;
        status = sdb__rename_check_plan(z->stmt, s->table, s->trigger);
        z->sql->watching = NULL;
        return status;
    }
    TRY(sdb__parse_statement(&z->stmt->arena, s->edits.text, strlen(s->edits.text), &p, &size));
    sdb__resolve_select(&r, p.statement->definition->select, NULL, NULL);
    return p.status;
}

/* Only the resolver knows every name. The trial reports a definition that does not resolve. */
void sdb__translate_strings(struct translator *t)
{
    struct string_watcher w = {{.column = ROWID, .found = requote_string}, t};
    const sdb_status status = resolve_watched(t->z, t->subject, &w.watching);

    if (t->status == SDB_OK && !status_is_finding(status)) t->status = status;
}

/* ---- columns ------------------------------------------------------------------------------ */

static unsigned kind_of_new_type(struct strict type)
{
    switch (type.type) {
    case STRICT_BOOLEAN: return KIND_BOOLEAN;
    case STRICT_DECIMAL: return KIND_DECIMAL;
    case STRICT_DATE: return KIND_DATE;
    case STRICT_TIMESTAMP: return KIND_TIMESTAMP;
    case STRICT_JSON: return KIND_JSON;
    default: return KIND_OTHER;
    }
}

unsigned sdb__translate_column(const struct translator *t, const struct table *table, int column)
{
    const struct subject *s = sdb__standardize_subject(t->z, table);
    const struct column *old, *new;
    unsigned lost;

    if (column < 0 || column == table->rowid) return KIND_INT;
    old = &table->columns[column];
    new = s && s->new ? &s->new->columns[column] : old;
    if (strict_is_own(new->strict))
        return old->strict.type == new->strict.type ? KIND_TYPED : kind_of_new_type(new->strict);
    lost = (old->affinity >= AFFINITY_NUMERIC) != (new->affinity >= AFFINITY_NUMERIC) ? KIND_OTHER
                                                                                      : 0;
    if (strict_is_integer(new->strict)) return KIND_INT;
    if (new->strict.type == STRICT_REAL) return KIND_REAL;
    if (new->strict.type == STRICT_BLOB) return KIND_BLOB;
    return lost | (new->affinity == AFFINITY_TEXT ? KIND_TEXT : KIND_ANY);
}

const struct table *sdb__translate_table(const struct translator *t, const struct source *source)
{
    if (!source->name || source->is_call) return NULL;
    return sdb__schema_table(t->z->schema, t->z->database, source->name);
}

/* A search for a column, by its name or else by its position. */
struct column_search {
    const char *name;
    unsigned position; /* counts down */
    enum name_lookup_result result;
    unsigned kind;
    const struct expr *expr; /* that computes it, if that is in the searched SELECT itself */
};

static bool search_matches(struct column_search *c, const char *name)
{
    if (c->name ? !name || sdb__name_compare(c->name, name) != 0 : c->position-- != 0) return false;
    c->result = NAME_FOUND;
    return true;
}

static void search_sources(struct translator *t, const struct name_scope *scope,
                           const char *qualifier, struct column_search *c);

static void search_arm(struct translator *t, const struct name_scope *outer,
                       const struct select *arm, struct column_search *c, unsigned *out_position)
{
    const struct name_scope scope = {.outer = outer, .with = arm->with, .from = arm->from.first};
    const struct items *items = arm->values ? &arm->values->items : &arm->result;

    *out_position = 0;
    if (arm->values && c->name) c->result = NAME_POSSIBLE; /* column1 and so on */
    for (const struct item *i = items->first; i && c->result != NAME_FOUND; i = i->next) {
        const struct expr *x = i->expr;

        if (x->kind == EXPR_NAME && x->star) {
            search_sources(t, &scope, x->table, c);
            c->expr = NULL;
            *out_position = UINT16_MAX; /* is not known */
        } else if (search_matches(c, i->name ? i->name : x->kind == EXPR_NAME ? x->name : NULL)) {
            c->kind = sdb__translate_exact(t, &scope, x);
            c->expr = x;
        } else {
            ++*out_position;
        }
    }
}

/* The first arm of a compound names the columns, and all arms have a part in their kinds. */
static void search_select(struct translator *t, const struct name_scope *outer,
                          const struct select *select, const struct item *names,
                          struct column_search *c)
{
    const struct name_scope scope = {.outer = outer, .with = select->with};
    const struct select *first = select;
    struct column_search inner = {.name = c->name, .position = c->position};
    unsigned position = 0, ignored;

    while (first->before) first = first->before;
    if (names) {
        for (; names && !search_matches(c, names->name); names = names->next) position++;
        if (!names) return;
        inner = (struct column_search){.position = position};
    }
    search_arm(t, &scope, first, &inner, names ? &ignored : &position);
    if (!names && !c->name) position = c->position;
    if (!names) c->position = inner.position;
    if (!names && inner.result > c->result) c->result = inner.result;
    if (c->result != NAME_FOUND) return;
    c->kind = inner.result == NAME_FOUND ? inner.kind : KIND_ANY;
    for (const struct select *arm = select; arm != first; arm = arm->before) {
        struct column_search other = {.position = position};

        search_arm(t, &scope, arm, &other, &ignored);
        c->kind |= other.result == NAME_FOUND ? other.kind : KIND_ANY;
    }
    if (first->values && first->values->next) c->kind |= KIND_ANY;
    if (select->before && (c->kind & KIND_ANY) == (KIND_INT | KIND_REAL)) c->kind |= KIND_WIDENED;
}

static void search_table(struct translator *t, const struct table *table, struct column_search *c)
{
    struct subject *s = sdb__standardize_subject(t->z, table);

    if (table->is_view && s) {
        if (!s->definition && t->status == SDB_OK) {
            struct parse p;
            size_t size;

            t->status = sdb__parse_statement(&t->z->stmt->arena, table->text, strlen(table->text),
                                             &p, &size);
            if (t->status == SDB_OK) s->definition = p.statement->definition;
        }
        if (s->definition) search_select(t, NULL, s->definition->select, table->names.first, c);
        return;
    }
    if (table->is_view || table_is_virtual(table)) {
        c->result = NAME_POSSIBLE;
        return;
    }
    for (unsigned i = 0; i < table->column_count && c->result != NAME_FOUND; i++)
        if (search_matches(c, table->columns[i].name))
            c->kind = sdb__translate_column(t, table, (int)i);
}

/* In its own body, a recursive CTE has the kinds of its first arm. */
static bool search_with(struct translator *t, const struct name_scope *scope,
                        const struct source *source, struct column_search *c)
{
    for (; scope && source->name && !source->schema; scope = scope->outer)
        for (const struct with *w = scope->with; w; w = w->next) {
            const struct select *select = w->select;
            const bool is_recursive = w->busy;

            if (sdb__name_compare(w->name, source->name) != 0) continue;
            while (is_recursive && select->before) select = select->before;
            ((struct with *)w)->busy = true;
            search_select(t, scope, select, w->columns.first, c);
            ((struct with *)w)->busy = is_recursive;
            return true;
        }
    return false;
}

static void search_source(struct translator *t, const struct name_scope *scope,
                          const struct source *source, struct column_search *c)
{
    const struct table *table = sdb__translate_table(t, source);
    const struct name_scope around = {.outer = scope->outer, .with = scope->with};

    if (t->lookups > LOOKUPS_MAX || ++t->steps > LOOKUP_STEPS_MAX) {
        c->result = NAME_FOUND;
        c->kind = KIND_UNKNOWN;
        return;
    }
    t->lookups++;
    if (source->select) search_select(t, &around, source->select, source->column_aliases, c);
    else if (search_with(t, scope, source, c)) assert(source->name);
    else if (table) search_table(t, table, c);
    else c->result = NAME_POSSIBLE;
    t->lookups--;
}

static void search_sources(struct translator *t, const struct name_scope *scope,
                           const char *qualifier, struct column_search *c)
{
    for (const struct source *s = scope->from; s && c->result != NAME_FOUND; s = s->next) {
        const char *name = s->alias ? s->alias : s->name;
        const bool is_named = !qualifier || (name && sdb__name_compare(name, qualifier) == 0);

        if (source_is_group(s))
            search_sources(t, &(struct name_scope){.outer = scope, .from = s->select->from.first},
                           is_named ? NULL : qualifier, c);
        else if (is_named)
            search_source(t, scope, s, c);
    }
}

static void search_scope(struct translator *t, const struct name_scope *scope,
                         const char *qualifier, struct column_search *c)
{
    struct name_scope inner = *scope;

    search_sources(t, scope, qualifier, c);
    if (c->result != NAME_FOUND && scope->table &&
        (!scope->row_names || (qualifier && sdb__words_contain(scope->row_names, qualifier))))
        search_table(t, scope->table, c);
    inner.aliases = NULL;
    for (const struct item *i = qualifier ? NULL : scope->aliases; i && c->result != NAME_FOUND;
         i = i->next)
        if (i->name && search_matches(c, i->name))
            c->kind = sdb__translate_exact(t, &inner, i->expr);
}

static void begin_lookup(struct translator *t)
{
    if (!t->lookups++) t->steps = 0;
}

enum name_lookup_result sdb__translate_lookup(struct translator *t, const struct name_scope *scope,
                                              const char *qualifier, const char *name,
                                              unsigned *out_kind)
{
    struct column_search c = {.name = name, .kind = KIND_ANY};

    begin_lookup(t);
    for (; scope && c.result != NAME_FOUND; scope = scope->outer)
        search_scope(t, scope, qualifier, &c);
    t->lookups--;
    *out_kind = c.kind;
    return c.result;
}

unsigned sdb__translate_result(struct translator *t, const struct name_scope *outer,
                               const struct select *arm, unsigned position,
                               const struct expr **out_expr)
{
    struct column_search c = {.position = position, .kind = KIND_ANY};
    unsigned ignored;

    begin_lookup(t);
    search_arm(t, outer, arm, &c, &ignored);
    t->lookups--;
    *out_expr = c.expr;
    return c.kind;
}

unsigned sdb__translate_width(struct translator *t, const struct name_scope *outer,
                              const struct select *arm)
{
    struct column_search c = {.position = COLUMNS_MOST};
    unsigned ignored;

    begin_lookup(t);
    search_arm(t, outer, arm, &c, &ignored);
    t->lookups--;
    return c.position < COLUMNS_MOST ? COLUMNS_MOST - c.position : 0;
}

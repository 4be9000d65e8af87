/* SPDX-License-Identifier: Apache-2.0 */
/*
 * standardize.c: converts a table or a database to the standard dialect.
 *
 *   1. Select the objects: the table or all, and whatever is on them or names them.
 *   2. Edit their texts: types (standardize_types.c), then expressions (translate.h).
 *   3. Try the new texts and the old rows, without a change to the file (standardize_trial.c).
 *   4. Unless a finding prevents it, store the texts and copy the rows (rebuild.h).
 *
 * The steps are part of one statement, so a failure undoes them all. No trigger, foreign key action
 * or hook runs.
 */
#include "sql-lite-frontend/ddl/standardize.h"

#include "engine/base/ascii.h"
#include "sql-lite-frontend/ddl/ddl.h"
#include "sql-lite-frontend/ddl/rebuild.h"
#include "sql-lite-frontend/ddl/translate.h"
#include "sql-lite-frontend/parse/dialect.h"

/* ---- selecting ---------------------------------------------------------------------------- */

struct subject *sdb__standardize_subject(const struct standardizer *z, const struct table *table)
{
    struct subject *s = z->subjects;

    while (s && s->table != table) s = s->next;
    return s;
}

/* Whether a token is a name, perhaps in quotes, in which a quote may be doubled. */
static bool token_spells(struct token token, const char *name)
{
    const bool is_quoted = token.size > 1 && strchr("\"'`[", *token.text);
    const char *at = token.text + is_quoted, *end = token.text + token.size - is_quoted;

    for (; at < end && *name && ascii_to_lower(*at) == ascii_to_lower(*name); name++)
        at += 1 + (is_quoted && *at == *token.text && *at != '[');
    return at == end && !*name;
}

unsigned sdb__standardize_count_name(const struct edited_token *first,
                                     const struct edited_token *end, const char *name)
{
    unsigned count = 0;

    for (; first < end; first++) count += token_spells(first->token, name);
    return count;
}

bool sdb__standardize_mentions(const struct subject *s, const char *name)
{
    return sdb__standardize_count_name(s->edits.tokens, s->edits.tokens + s->edits.count, name) > 0;
}

static sdb_status add_subject(struct standardizer *z, struct subject ***last, struct subject new,
                              const char *text)
{
    struct subject *s = sdb__arena_alloc(&z->stmt->arena, sizeof *s);

    if (!s) return SDB_NOMEM;
    *s = new;
    s->is_standard = sdb__dialect_is_standard(text, text + strlen(text), false);
    **last = s;
    *last = &s->next;
    return sdb__edits_init(&s->edits, &z->stmt->arena, text);
}

static sdb_status list_subjects(struct standardizer *z)
{
    struct subject **last = &z->subjects;

    for (const struct table *t = z->schema->tables; t; t = t->next) {
        if (t->database != z->database && t->database != DATABASE_TEMP) continue;
        TRY(add_subject(z, &last,
                        (struct subject){.kind = t->is_view ? SUBJECT_VIEW : SUBJECT_TABLE,
                                         .name = t->name, .table = t}, t->text));
        for (const struct index *i = t->indexes; i; i = i->next)
            if (i->text)
                TRY(add_subject(z, &last, (struct subject){.kind = SUBJECT_INDEX, .name = i->name,
                                                           .table = t, .index = i}, i->text));
        for (const struct trigger *i = t->triggers; i; i = i->next)
            TRY(add_subject(z, &last, (struct subject){.kind = SUBJECT_TRIGGER, .name = i->name,
                                                       .table = t, .trigger = i}, i->text));
    }
    return SDB_OK;
}

static int database_of_subject(const struct subject *s)
{
    return s->trigger ? s->trigger->database : s->table->database;
}

/* A virtual table has no dialect, and the system tables keep SQLite's definitions. */
static bool has_dialect(const struct table *table)
{
    return !table_is_virtual(table) && strncmp(table->name, "sqlite_", 7) != 0;
}

static bool depends_on(const struct subject *s, const struct table *table)
{
    if (s->kind == SUBJECT_TABLE || s->kind == SUBJECT_INDEX) return s->table == table;
    return s->table == table || sdb__standardize_mentions(s, table->name);
}

/* Selects what depends on a table or view that changes, directly or through views. */
static void select_dependents(const struct standardizer *z)
{
    for (bool has_grown = true; has_grown;) {
        has_grown = false;
        for (const struct subject *base = z->subjects; base; base = base->next) {
            if (!base->is_selected || base->index || base->trigger) continue;
            for (struct subject *s = z->subjects; s; s = s->next) {
                if (s->is_selected || !depends_on(s, base->table)) continue;
                s->is_selected = has_grown = true;
            }
        }
    }
}

/* `target` is NULL for the whole database. */
static sdb_status select_subjects(struct standardizer *z, const struct table *target)
{
    for (struct subject *s = z->subjects; s; s = s->next)
        s->is_selected = !s->is_standard && database_of_subject(s) == z->database &&
                         has_dialect(s->table) && (!target || depends_on(s, target));
    select_dependents(z);
    for (struct subject *s = z->subjects; s; s = s->next) {
        if (!s->is_selected) continue;
        if (s->index) sdb__standardize_subject(z, s->table)->is_selected = true; /* for the trial */
        if (database_of_subject(s) == z->database) continue;
        s->is_selected = false;
        TRY(sdb__standardize_report(
            z, s, (struct finding){.severity = SEVERITY_CHANGE,
                                   .reason = "it is temporary, and is neither converted nor "
                                             "checked; drop it first"}));
    }
    return SDB_OK;
}

static sdb_status require_access(const struct standardizer *z, sdb_action action, const char *what,
                                 const char *detail)
{
    const struct guard *guard = session_guard(z->sql);
    const sdb_access access = {action, what, detail,
                               action == SDB_ALTER_TABLE ? NULL : z->schema->names[z->database],
                               NULL};

    if (!guard || guard->fn(guard->context, &access) == SDB_ALLOW) return SDB_OK;
    return FAIL(SDB_DENIED, "not authorized; the authorizer denied it for %s",
                action == SDB_ALTER_TABLE ? detail : what);
}

/* The findings show values, so the statement also needs the right to read them. */
static sdb_status authorize_subjects(const struct standardizer *z)
{
    static const sdb_action creates[] = {SDB_CREATE_TABLE, SDB_CREATE_INDEX, SDB_CREATE_VIEW,
                                         SDB_CREATE_TRIGGER};

    if (z->is_whole) TRY(require_access(z, SDB_PRAGMA, "dialect", "standard"));
    for (const struct subject *s = z->subjects; s; s = s->next) {
        const struct table *table = s->table;
        const bool is_read = s->is_selected || (z->is_whole && table->references);

        for (unsigned i = 0; is_read && s->kind == SUBJECT_TABLE && i < table->column_count; i++)
            TRY(require_access(z, SDB_READ, table->name, table->columns[i].name));
        if (!s->is_selected) continue;
        if (s->kind == SUBJECT_TABLE)
            TRY(require_access(z, SDB_ALTER_TABLE, table->schema, s->name));
        else
            TRY(require_access(z, creates[s->kind], s->name,
                               s->kind == SUBJECT_VIEW ? NULL : table->name));
    }
    return SDB_OK;
}

/* ---- editing ------------------------------------------------------------------------------ */

static sdb_status parse_subject(struct standardizer *z, struct subject *s)
{
    struct parse p;
    size_t size;

    TRY(sdb__parse_statement(&z->stmt->arena, s->edits.text, strlen(s->edits.text), &p, &size));
    s->definition = p.statement->definition;
    if (s->is_standard) return SDB_OK;
    sdb__edits_at(&s->edits, s->definition->at)->prefix = DIALECT_STANDARD " ";
    TRY(sdb__translate_brackets(z, s));
    return s->kind == SUBJECT_TABLE ? sdb__standardize_types(z, s) : SDB_OK;
}

static sdb_status new_text_of(const struct standardizer *z, const struct subject *s,
                              const char **out)
{
    struct sql_text t = standardizer_text(z, "");

    sdb__edits_write(s->edits.tokens, s->edits.tokens + s->edits.count, &t);
    return sdb__text_keep(&t, &z->stmt->arena, out);
}

static sdb_status report_foreign_keys(struct standardizer *z, const struct subject *s)
{
    for (const struct reference *key = s->table->references; key; key = key->next) {
        const bool acts = key->actions.on_delete > ACTION_RESTRICT ||
                          key->actions.on_update > ACTION_RESTRICT;
        struct finding finding = {.column = s->table->columns[key->columns[0]].name,
                                  .value = key->parent};

        if (!sdb__schema_table(z->schema, z->database, key->parent))
            finding.reason = "foreign keys will be enforced by default, and writes will then fail, "
                             "because this parent table does not exist";
        else if (acts)
            finding.reason = "foreign keys will be enforced by default, so deleting, updating or "
                             "replacing a row of this parent table can change its children";
        else
            finding.reason = "foreign keys will be enforced by default, so a write that leaves a "
                             "row without a parent in this table will fail";
        TRY(sdb__standardize_report(z, s, finding));
    }
    return sdb__standardize_check_orphans(z, s);
}

/* Whether the translation has changed more of an index's definition than its quotes. */
static bool has_translated_keys(const struct subject *s)
{
    for (const struct edited_token *t = sdb__edits_at(&s->edits, s->definition->at) + 1;
         t->token.size; t++)
        if (t->prefix || t->suffix || (t->replacement && !strchr("\"[", *t->token.text)))
            return true;
    return false;
}

static sdb_status report_index_expressions(struct standardizer *z, const struct subject *s)
{
    struct finding finding = {.reason = "its expressions may serve only queries in the standard "
                                        "dialect"};

    if (!z->is_whole && !z->schema->is_standard[z->database])
        TRY(sdb__standardize_report(z, s, finding));
    if (!has_translated_keys(s)) return SDB_OK;
    finding.reason = "it serves only queries and ON CONFLICT targets that write its expressions as "
                     "in this new definition";
    TRY(new_text_of(z, s, &finding.value));
    return sdb__standardize_report(z, s, finding);
}

static sdb_status check_subjects(struct standardizer *z)
{
    bool has_selected = false;

    for (struct subject *s = z->subjects; s; s = s->next)
        if (s->is_selected) TRY(parse_subject(z, s));
    for (struct subject *s = z->subjects; s; s = s->next) {
        if (z->is_whole && !z->schema->is_standard[z->database] && s->kind == SUBJECT_TABLE &&
            s->table->database == z->database && s->table->references)
            TRY(report_foreign_keys(z, s));
        if (!s->is_selected) continue;
        has_selected = true;
        TRY(sdb__translate_subject(z, s));
        if (s->index && !s->is_standard && (s->index->has_expressions || s->index->where))
            TRY(report_index_expressions(z, s));
        if (s->kind == SUBJECT_VIEW && s->table->materialization == MATERIALIZED_ON_DEMAND)
            TRY(sdb__standardize_report(
                z, s, (struct finding){.severity = SEVERITY_CHANGE,
                                       .reason = "it is refreshed, and loses its stored rows"}));
    }
    return has_selected ? sdb__standardize_trial(z) : SDB_OK;
}

/* ---- storing ------------------------------------------------------------------------------ */

sdb_status sdb__standardize_create(const struct standardizer *z, const struct subject *s,
                                   int database)
{
    const struct edited_token *tokens = s->edits.tokens;
    struct edited_token *name = sdb__edits_at(&s->edits, s->definition->at), *rest = name + 1;
    const bool is_plain_view = s->kind == SUBJECT_VIEW && database == DATABASE_TEMP;
    struct sql_text t = standardizer_text(z, is_plain_view ? "CREATE VIEW" : "");
    struct edited_token bare = *name;

    if (!is_plain_view) sdb__edits_write(tokens, name, &t);
    sdb__text_add(&t, " " DIALECT_STANDARD " ");
    sdb__text_name(&t, z->schema->names[database]);
    sdb__text_add(&t, ".");
    bare.prefix = NULL;
    sdb__edits_write(&bare, &bare + 1, &t);
    if (rest->token.text > name->token.text + name->token.size) sdb__text_add(&t, " ");
    if (is_plain_view) {
        sdb__edits_write(rest, sdb__edits_seek(rest, "REFRESH AS"), &t);
        sdb__text_add(&t, " ");
        rest = sdb__edits_seek(rest, "AS");
    }
    sdb__edits_write(rest, tokens + s->edits.count, &t);
    return standardizer_run(z, &t);
}

static sdb_status replace_entry(const struct standardizer *z, const struct subject *s)
{
    sdb_keyspace *keyspace = s->trigger ? NULL : s->table->keyspace;
    struct entry entry = {.id = s->trigger ? s->trigger->id : s->table->id,
                          .kind = subject_kind_name(s), .name = s->name, .table = s->table->name,
                          .keyspace = keyspace ? sdb_keyspace_name(keyspace) : NULL};

    TRY(sdb__ddl_claim(z->stmt, s->table));
    TRY(new_text_of(z, s, &entry.text));
    return sdb__schema_put(z->sql->databases[z->database].db, z->stmt->run.txns[z->database],
                           &entry);
}

static sdb_status load_schema(const struct standardizer *z)
{
    TRY(sdb__session_schema(z->sql, z->stmt->run.txns));
    sdb__schema_log_clear(z->sql->schema);
    return sdb__schema_parse(z->sql->schema, NULL);
}

static bool is_materialized(const struct subject *s)
{
    return s->kind == SUBJECT_VIEW && s->table->materialization;
}

/* Drops what stores results, and replaces the texts of the other views and of triggers. */
static sdb_status store_before_tables(const struct standardizer *z, const struct subject *s)
{
    if (s->index && s->table->is_view) return SDB_OK; /* it went with its view */
    if (s->index || is_materialized(s)) {
        TRY(load_schema(z));
        for (const struct index *i = s->index ? NULL : s->table->indexes; i; i = i->next)
            TRY(sdb__ddl_drop_entry(z->stmt, z->database, i->id, i->keyspace));
        return sdb__ddl_drop_entry(z->stmt, z->database, s->index ? s->index->id : s->table->id,
                                   s->index ? s->index->keyspace : s->table->keyspace);
    }
    return s->kind == SUBJECT_TABLE || s->is_standard ? SDB_OK : replace_entry(z, s);
}

static sdb_status store_table(const struct standardizer *z, const struct subject *s)
{
    const char *text;

    if (!s->new) return SDB_OK;
    if (sdb__standardize_keeps_rows(s)) return replace_entry(z, s);
    TRY(new_text_of(z, s, &text));
    TRY(load_schema(z));
    return sdb__rebuild_table(z->stmt, sdb__schema_table(z->sql->schema, z->database, s->name),
                              text, NULL);
}

static sdb_status store_after_tables(const struct standardizer *z, const struct subject *s)
{
    if (s->index || is_materialized(s)) TRY(sdb__standardize_create(z, s, z->database));
    return SDB_OK;
}

static sdb_status verify_stored(const struct standardizer *z, const struct subject *s)
{
    return s->is_valid ? sdb__standardize_check_plan(z, s, z->database) : SDB_OK;
}

static sdb_status store_subjects(const struct standardizer *z)
{
    static sdb_status (*const steps[])(const struct standardizer *, const struct subject *) = {
        store_before_tables, store_table, store_after_tables, verify_stored};

    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++)
        for (const struct subject *s = z->subjects; s; s = s->next) {
            const sdb_status status = s->is_selected ? steps[i](z, s) : SDB_OK;

            if (status_is_finding(status))
                return sdb__status_add(status, "cannot convert %s %s", subject_kind_name(s),
                                       s->name);
            TRY(status);
        }
    return SDB_OK;
}

/* ---- the statement ------------------------------------------------------------------------ */

static sdb_status convert_subjects(struct standardizer *z, bool is_dry)
{
    TRY(check_subjects(z));
    if (is_dry) return SDB_OK;
    if (!z->obstacles) return store_subjects(z);
    return FAIL(SDB_CONSTRAINT, "nothing was converted, because of %llu finding%s that DRY RUN "
                "lists; the first is in %s", (unsigned long long)z->obstacles,
                z->obstacles == 1 ? "" : "s", z->first_obstacle);
}

static sdb_status convert_unobserved(struct standardizer *z, bool is_dry)
{
    struct sdb_sql *sql = z->sql;
    const struct hooks hooks = sql->hooks;
    const bool checks_foreign_keys = sql->pragmas.references;
    const bool ignores_checks = sql->pragmas.ignores_checks;
    sdb_status status;

    sql->hooks.row = NULL;
    sql->hooks.before_row = NULL;
    sql->pragmas.references = sql->pragmas.ignores_checks = false;
    session_expire_plans(sql);
    sql->depth++;
    z->stmt->calls_method = true; /* allows nested definitions */
    status = convert_subjects(z, is_dry);
    z->stmt->calls_method = false;
    sql->depth--;
    session_expire_plans(sql);
    sql->pragmas.references = checks_foreign_keys;
    sql->pragmas.ignores_checks = ignores_checks;
    sql->hooks = hooks;
    return status;
}

static sdb_status find_target(struct standardizer *z, const struct definition *d,
                              const struct table **out)
{
    const int whole = sdb__catalog_of(d->database, d->name);

    z->is_whole = whole != DATABASE_ANY;
    *out = z->is_whole ? NULL : sdb__schema_table(z->schema, d->database, d->name);
    if (!z->is_whole && !*out) return FAIL(SDB_INVALID, "no such table: %s", d->name);
    if (*out && !has_dialect(*out))
        return FAIL(SDB_INVALID, "%s is a virtual or system table, which has no dialect", d->name);
    z->database = *out ? (*out)->database : whole;
    if (z->database != DATABASE_TEMP) return SDB_OK;
    return FAIL(SDB_INVALID, "temporary tables cannot be converted; create them again");
}

static sdb_status run_standardizer(struct standardizer *z, const struct definition *d)
{
    const bool is_dry = d->alter == ALTER_DIALECT_DRY_RUN;
    const struct table *target;

    TRY(find_target(z, d, &target));
    if (!is_dry) TRY(sdb__database_may_write(&z->sql->databases[z->database]));
    TRY(list_subjects(z));
    TRY(select_subjects(z, target));
    TRY(authorize_subjects(z));
    TRY(convert_unobserved(z, is_dry));
    if (z->is_whole && !is_dry) TRY(sdb__dialect_set(z->sql, z->database, true));
    TRY(load_schema(z));
    return sdb__spool_open(&z->stmt->returned.rest);
}

sdb_status sdb__standardize_run(struct sdb_stmt *stmt)
{
    const struct definition *d = stmt->parse.statement->definition;
    struct schema *schema = stmt->sql->schema;
    struct standardizer z = {.stmt = stmt, .sql = stmt->sql, .schema = schema,
                             .is_forced = d->alter == ALTER_DIALECT_FORCE};
    sdb_status status;

    assert(statement_standardizes(stmt->parse.statement));
    sdb__rowlist_done(&stmt->returned, &stmt->run); /* of an attempt that met a conflict */
    TRY(sdb__schema_parse(schema, NULL));
    schema->uses++;
    status = run_standardizer(&z, d);
    sdb__schema_free(schema, stmt->sql->allocator);
    return status;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * foreign_children.c: see foreign_children.h.
 *
 * With n key columns, the parameters are the key (1 to n), the new key (n + 1 to 2n), and then a
 * lower and an upper bound for each column.
 */
#include "sql-lite-frontend/dml/foreign_children.h"

#include <math.h>
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/schema/time_keys.h"
#include "sql-lite-frontend/types/typed_value.h"

/* A real that has a given text lies within this fraction of the number that the text spells. */
#define REAL_TEXT_TOLERANCE 1e-14

enum key_match {
    MATCH_EQUAL,        /* the child's own comparison with the key is the right one */
    MATCH_UNCONVERTED,  /* it would convert the key, which the parent does not */
    MATCH_NUMBER,       /* the key is a number, and the child may spell it as text */
    MATCH_TYPED,        /* the same for a time, a UUID or another of sdb's own types */
    MATCH_INTEGER_TEXT, /* the key is the text of an integer, and the child may hold that number */
    MATCH_REAL_TEXT     /* the same for a real */
};

/* JSON is compared as the text that it is. */
static bool converts_values(struct strict type)
{
    return strict_is_own(type) && type.type != STRICT_JSON;
}

/* The number whose text a key may be; NULL if there is none. */
static struct value number_of_text(const struct value *key)
{
    struct value number;

    if (key->type != VALUE_TEXT) return value_null();
    if (sdb__numeral_read(key->data, key->size, &number) == NUMERAL_WHOLE) return number;
    if (key->size == 3 && memcmp(key->data, "Inf", 3) == 0) return value_real(INFINITY);
    if (key->size == 4 && memcmp(key->data, "-Inf", 4) == 0) return value_real(-INFINITY);
    return value_null();
}

/* An UNCHECKED table may hold a key that is not of its column's type. */
static sdb_status match_typed_key(const sdb_allocator *allocator, struct strict type,
                                  struct value key, uint8_t *out_match)
{
    struct arena arena = {.allocator = allocator};
    sdb_status status;

    ASIDE(status = sdb__typed_cast(&arena, strict_of(STRICT_NONE), strict_of(type.type), &key));
    sdb__arena_done(&arena);
    *out_match = status == SDB_OK ? MATCH_TYPED : MATCH_EQUAL;
    return status == SDB_NOMEM ? status : SDB_OK;
}

static enum key_match match_plain_key(struct key_type parent, const struct column *child,
                                      const struct value *key)
{
    struct value number;

    if (parent.affinity >= AFFINITY_NUMERIC)
        return child->affinity < AFFINITY_NUMERIC && !converts_values(child->strict) &&
                       value_is_number(key) ? MATCH_NUMBER : MATCH_EQUAL;
    if (converts_values(child->strict) && child->strict.type != STRICT_BOOLEAN)
        return MATCH_UNCONVERTED;
    if (parent.affinity == child->affinity) return MATCH_EQUAL;
    if (parent.affinity != AFFINITY_TEXT) return MATCH_UNCONVERTED;
    number = number_of_text(key);
    if (number.type == VALUE_NULL) return MATCH_UNCONVERTED;
    return number.type == VALUE_INT ? MATCH_INTEGER_TEXT : MATCH_REAL_TEXT;
}

static sdb_status choose_match(const sdb_allocator *allocator, struct key_type parent,
                               const struct column *child, const struct value *key,
                               uint8_t *out_match)
{
    *out_match = MATCH_EQUAL;
    if (!converts_values(parent.strict)) {
        *out_match = (uint8_t)match_plain_key(parent, child, key);
    } else if (child->affinity < AFFINITY_NUMERIC && !converts_values(child->strict) &&
               !strict_is_nested(parent.strict)) {
        return match_typed_key(allocator, parent.strict, *key, out_match);
    }
    return SDB_OK;
}

/* ---- the text ----------------------------------------------------------------------------- */

/* One key column of a statement. */
struct key_term {
    const struct table *table;
    const struct column *child;
    struct key_type parent;
    unsigned key, bounds; /* the numbers of its parameters */
};

static struct key_term term_of(const struct child_statement *s, unsigned i)
{
    return (struct key_term){s->link->child, link_child_column(s->link, i), s->types[i], i + 1,
                             2 * (s->link->reference->count + i) + 1};
}

static void write_collation(struct sql_text *t, const struct key_term *term)
{
    sdb__text_add(t, " COLLATE ");
    sdb__text_name(t, term->parent.collation);
}

static void write_bare_column(struct sql_text *t, const struct key_term *term)
{
    sdb__text_add(t, "c.");
    sdb__text_name(t, term->child->name);
}

/* The child column, with the parent's collation. */
static void write_column(struct sql_text *t, const struct key_term *term)
{
    write_bare_column(t, term);
    if (strcmp(term->parent.collation, column_order_name(term->child)) == 0) return;
    /* Unless the parent is plain text, a typed child converts the key and compares by value. */
    if (strict_is_own(term->child->strict) &&
        (strict_is_own(term->parent.strict) || term->parent.affinity > AFFINITY_TEXT))
        return;
    write_collation(t, term);
}

/* The child column as an operand that the comparison converts. */
static void write_converted_column(struct sql_text *t, const struct key_term *term)
{
    if (strict_is_own(term->child->strict))
        sdb__text_stored_value(t, term->child);
    else
        write_bare_column(t, term);
}

static void write_cast(struct sql_text *t, unsigned parameter, const char *type)
{
    sdb__text_add(t, "CAST(");
    sdb__text_parameter(t, parameter);
    sdb__text_add(t, " AS ");
    sdb__text_add(t, type);
    sdb__text_add(t, ")");
}

static void write_typed_match(struct sql_text *t, const struct key_term *term)
{
    const struct strict type = strict_of(term->parent.strict.type);
    const char *name = sdb__strict_base_name(type);
    /* A comparison with these fails for a child that does not convert. */
    const bool may_refuse = type.type == STRICT_TIME || type.type == STRICT_INTERVAL;

    sdb__text_add(t, may_refuse ? "TRY_CAST(" : "(");
    write_converted_column(t, term);
    if (may_refuse) {
        sdb__text_add(t, " AS ");
        sdb__text_add(t, name);
    }
    sdb__text_add(t, ") = ");
    sdb__text_parameter(t, term->key);
    sdb__text_add(t, "::");
    sdb__text_add(t, name);
}

/* The values among which a child that refers to a text key must be. */
static void write_candidates(struct sql_text *t, const struct key_term *term, enum key_match match)
{
    write_column(t, term);
    sdb__text_add(t, match == MATCH_REAL_TEXT ? " IN (SELECT " : " IN (");
    sdb__text_parameter(t, term->key);
    if (match == MATCH_REAL_TEXT) {
        sdb__text_add(t, " UNION ALL SELECT +");
        write_bare_column(t, term);
        sdb__text_add(t, " FROM ");
        sdb__text_table(t, term->table);
        sdb__text_add(t, " AS c WHERE ");
        write_column(t, term);
        sdb__text_add(t, " BETWEEN ");
        sdb__text_parameter(t, term->bounds);
    }
    sdb__text_add(t, match == MATCH_REAL_TEXT ? " AND " : ", ");
    sdb__text_parameter(t, term->bounds + 1);
    sdb__text_add(t, ")");
}

static void write_match(struct sql_text *t, const struct key_term *term, enum key_match match)
{
    if (match == MATCH_TYPED) {
        write_typed_match(t, term);
        return;
    }
    if (match == MATCH_NUMBER) {
        write_converted_column(t, term);
        sdb__text_add(t, " = ");
        write_cast(t, term->key, "NUMERIC");
        return;
    }
    if (match == MATCH_EQUAL || match == MATCH_UNCONVERTED) {
        write_column(t, term);
        sdb__text_add(t, " = ");
        sdb__text_parameter(t, term->key);
    } else {
        write_candidates(t, term, match);
    }
    if (match == MATCH_EQUAL) return;
    sdb__text_add(t, " AND "); /* the first term is for the index, and finds too much */
    sdb__text_stored_value(t, term->child);
    write_collation(t, term);
    sdb__text_add(t, " = ");
    if (match == MATCH_UNCONVERTED)
        sdb__text_parameter(t, term->key);
    else
        write_cast(t, term->key, "TEXT");
}

static void write_assignments(struct sql_text *t, const struct child_statement *s)
{
    const unsigned count = s->link->reference->count;

    for (unsigned i = 0; i < count; i++) {
        const struct column *column = link_child_column(s->link, i);

        sdb__text_add(t, i ? ", " : " SET ");
        sdb__text_name(t, column->name);
        sdb__text_add(t, " = ");
        if (s->action == CHILDREN_SET_KEY)
            sdb__text_parameter(t, count + i + 1);
        else if (s->action == CHILDREN_SET_NULL || !column->standard_text)
            sdb__text_add(t, "NULL");
        else /* this statement is in SQLite's dialect */
            sdb__text_add(t, s->link->child->is_standard ? "DEFAULT" : column->standard_text);
    }
}

static sdb_status prepare_variant(struct sdb_sql *sql, const struct child_statement *s,
                                  struct child_variant *variant)
{
    struct sql_text t = {.allocator = sql->allocator};
    const bool updates = s->action >= CHILDREN_SET_KEY;

    /* OR ABORT overrides the ON CONFLICT clauses of the child's constraints. */
    sdb__text_add(&t, updates                        ? "UPDATE OR ABORT "
                      : s->action == CHILDREN_DELETE ? "DELETE FROM " : "SELECT 1 FROM ");
    sdb__text_table(&t, s->link->child);
    sdb__text_add(&t, " AS c");
    if (updates) write_assignments(&t, s);
    for (unsigned i = 0; i < s->link->reference->count; i++) {
        const struct key_term term = term_of(s, i);

        sdb__text_add(&t, i ? " AND " : " WHERE ");
        write_match(&t, &term, (enum key_match)variant->matches[i]);
    }
    if (s->action == CHILDREN_FIND_ORPHAN) {
        sdb__text_add(&t, " AND ");
        sdb__link_write_is_orphan(&t, s->link);
    }
    return sdb__nested_prepare(sql, &t, &variant->stmt);
}

/* ---- running ------------------------------------------------------------------------------ */

static sdb_status find_variant(struct sdb_sql *sql, struct child_statement *s,
                               const uint8_t *matches, struct child_variant **out)
{
    const unsigned count = s->link->reference->count;

    for (*out = s->variants; *out < s->variants + CHILD_VARIANTS; ++*out)
        if ((*out)->stmt && memcmp((*out)->matches, matches, count) == 0) return SDB_OK;
    *out = &s->variants[s->next_variant];
    s->next_variant = (s->next_variant + 1) % CHILD_VARIANTS;
    nested_free((*out)->stmt);
    (*out)->stmt = NULL;
    memcpy((*out)->matches, matches, count);
    return prepare_variant(sql, s, *out);
}

static sdb_status bind_bounds(sdb_stmt *stmt, unsigned first, const struct value *key)
{
    const struct value number = number_of_text(key);
    double margin;

    if (number.type == VALUE_INT) return nested_bind(stmt, first + 1, number);
    assert(number.type == VALUE_REAL);
    margin = isfinite(number.r) ? fabs(number.r) * REAL_TEXT_TOLERANCE : 0;
    TRY(nested_bind(stmt, first, value_real(number.r - margin)));
    return nested_bind(stmt, first + 1, value_real(number.r + margin));
}

sdb_status sdb__children_bind(struct sdb_sql *sql, struct child_statement *statement,
                              const struct value *key, const struct value *new_key,
                              sdb_stmt **out_stmt)
{
    const unsigned count = statement->link->reference->count;
    uint8_t matches[REFERENCE_MOST] = {0};
    struct child_variant *variant;

    assert(new_key || statement->action != CHILDREN_SET_KEY);
    for (unsigned i = 0; i < count; i++)
        TRY(choose_match(sql->allocator, statement->types[i],
                         link_child_column(statement->link, i), &key[i], &matches[i]));
    TRY(find_variant(sql, statement, matches, &variant));
    for (unsigned i = 0; i < count; i++) {
        TRY(nested_bind(variant->stmt, i + 1, key[i]));
        if (new_key && statement->action == CHILDREN_SET_KEY)
            TRY(nested_bind(variant->stmt, count + i + 1, new_key[i]));
        if (matches[i] >= MATCH_INTEGER_TEXT)
            TRY(bind_bounds(variant->stmt, term_of(statement, i).bounds, &key[i]));
    }
    *out_stmt = variant->stmt;
    return SDB_OK;
}

sdb_status sdb__children_find(struct sdb_sql *sql, struct child_statement *statement,
                              const struct value *key)
{
    sdb_stmt *stmt;

    assert(statement->action <= CHILDREN_FIND_ORPHAN);
    TRY(sdb__children_bind(sql, statement, key, NULL, &stmt));
    return sdb__nested_step(sql, stmt);
}

void sdb__children_done(struct child_statement *statement)
{
    for (unsigned i = 0; i < CHILD_VARIANTS; i++) {
        nested_free(statement->variants[i].stmt);
        statement->variants[i].stmt = NULL;
    }
}

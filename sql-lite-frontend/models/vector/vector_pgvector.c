/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_pgvector.c: translates pgvector's <->, casts and index definitions.
 *
 * The parser turns <=> and <#> into calls. <-> is also the distance between geometries, so it is
 * the L2 distance only if an operand is visibly a vector. The schema stores an index in sdb's own
 * syntax.
 */
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/models/vector/vector_model.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/parse/extended.h"
#include "sql-lite-frontend/resolve/resolve.h"

/* The function that x::vector, x::halfvec or x::bit(n) calls. NULL: `x` is no such cast. */
static const char *cast_function(const struct expr *x)
{
    const char *end;

    if (x->kind != EXPR_CAST || x->op != OP_CAST) return NULL;
    end = x->name + strlen(x->name);
    if (sdb__phrase_match(x->name, end, "vector")) return "vector";
    if (sdb__phrase_match(x->name, end, "bit (")) return "vector1bit";
    return sdb__phrase_match(x->name, end, "halfvec") ? "vector16" : NULL;
}

static void expand_vector_cast(struct parse *p, struct expr *x, const char *function)
{
    struct items args = items_of_one(p, x->left);
    struct embedding type;
    struct expr *call;

    if (sdb__embedding_find_type(x->name, &type))
        args = items_with(p, args, sdb__parse_constant(p, value_int(type.dimensions), x->at));
    else if (strchr(x->name, '('))
        sdb__parse_fail(p, SDB_INVALID, x->at, "a vector must have 1 to %d dimensions",
                        EMBEDDING_DIMENSIONS_MAX);
    call = sdb__parse_named_call(p, function, args, x->at);
    if (p->status == SDB_OK) *x = *call;
}

static bool is_vector_operand(struct resolver *r, struct expr *x, const struct select *core)
{
    const struct fact *fact;

    if (cast_function(x)) return true;
    if (x->kind == EXPR_VALUE) /* no geometry begins like a JSON array */
        return x->value.type == VALUE_TEXT && x->value.size && *x->value.data == '[';
    if (x->kind == EXPR_CALL)
        return sdb__words_contain("vector* subvector l2_normalize", x->name);
    sdb__resolve_column_name(r, x, (struct select *)core);
    fact = r->p->status == SDB_OK ? sdb__expr_fact(x, core) : NULL;
    return fact && fact->type &&
           (sdb__embedding_find_type(fact->type, &(struct embedding){0}) ||
            sdb__words_contain("vector halfvec", fact->type));
}

void sdb__pgvector_expand(struct resolver *r, struct expr *x, const struct select *core)
{
    const char *function = cast_function(x);

    if (function)
        expand_vector_cast(r->p, x, function);
    else if (x->kind == EXPR_CALL && *x->name == '<' && strcmp(x->name, "<->") == 0 &&
             x->list.count == 2 && (is_vector_operand(r, x->list.first->expr, core) ||
                                    is_vector_operand(r, x->list.last->expr, core)))
        x->name = "l2_distance";
}

/* NULL: the operator class is not one of pgvector's. */
static const char *metric_of_class(const char *name)
{
    static const char *const metrics[][2] = {{"_l2_ops", "l2"}, {"_ip_ops", "inner_product"},
                                             {"_cosine_ops", "cosine"},
                                             {"_hamming_ops", "hamming"}};

    for (size_t i = 0; name && i < sizeof metrics / sizeof *metrics; i++)
        if (ascii_casecmp(strchr(name, '_'), metrics[i][0]) == 0) return metrics[i][1];
    return NULL;
}

/* They tune pgvector's structures, and change no result that it promises. */
static bool is_tuning_option(const char *option)
{
    const char *end = option + strlen(option);

    return sdb__phrase_match(option, end, "m =") || sdb__phrase_match(option, end, "lists =") ||
           sdb__phrase_match(option, end, "ef_construction =");
}

/* The size of a text without its last blanks and comments. */
static size_t words_size(const char *text)
{
    const char *at = text, *end = text + strlen(text), *last = text;

    while (next_word(&at, end).size) last = at;
    return (size_t)(last - text);
}

/* A cast such as (x::halfvec(3)) gives an expression its dimension. */
static void add_cast_dimensions(struct sql_text *t, const struct definition *d)
{
    const struct expr *key = d->keys.first->expr;
    char option[sizeof ", dimensions = 4294967295"];
    struct embedding type;

    for (unsigned i = 0; i < d->method->arg_count; i++)
        if (sdb__phrase_match(d->method->args[i], strchr(d->method->args[i], 0), "dimensions ="))
            return;
    if (!cast_function(key) || !sdb__embedding_find_type(key->name, &type)) return;
    (void)snprintf(option, sizeof option, ", dimensions = %u", (unsigned)type.dimensions);
    sdb__text_add(t, option);
}

sdb_status sdb__pgvector_adopt_index(struct sdb_stmt *stmt, const struct definition *d)
{
    const struct method_spec *spec = d->method;
    const char *metric = metric_of_class(spec->operator_class);
    struct sql_text t = {.allocator = stmt->run.allocator};
    sdb_status status;

    if (!metric) return SDB_END;
    sdb__text_add(&t, d->unique ? "CREATE UNIQUE INDEX " : "CREATE INDEX ");
    sdb__text_add(&t, dialect_comment(d->is_standard));
    sdb__text_place(&t, stmt->sql->schema->names[d->database], d->name);
    sdb__text_add(&t, " ON ");
    sdb__text_word(&t, d->on);
    sdb__text_add(&t, " USING vector(");
    sdb__text_add_bytes(&t, spec->keys_text, words_size(spec->keys_text));
    sdb__text_add(&t, ") WITH (metric = ");
    sdb__text_add(&t, metric);
    add_cast_dimensions(&t, d);
    for (unsigned i = 0; i < spec->arg_count; i++) {
        if (is_tuning_option(spec->args[i])) continue;
        sdb__text_add(&t, ", ");
        sdb__text_add(&t, spec->args[i]);
    }
    sdb__text_add(&t, spec->where_text ? ") WHERE" : ")");
    if (spec->where_text) sdb__text_add(&t, spec->where_text);
    stmt->calls_method = true;
    status = sdb__nested_run(stmt->sql, &t);
    return status == SDB_END ? SDB_OK : status;
}

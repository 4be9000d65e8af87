/* SPDX-License-Identifier: Apache-2.0 */
/* cypher_parse_call.c: CALL of a subquery or a procedure, and LOAD CSV. */
#include "sql-lite-frontend/models/cypher/syntax/cypher_parser.h"

static struct cy_expr *variable_named(struct cy_parser *p, const char *name, uint32_t at)
{
    struct cy_expr *x = sdb__cy_expr(p->c, X_VARIABLE, at, NULL, NULL);

    x->name = name;
    return x;
}

/* (), (*) or (a, b) */
static void parse_imports(struct cy_parser *p, struct cy_query *imports)
{
    imports->has_scope = sdb__cy_accept(p, '(');
    if (!imports->has_scope || sdb__cy_accept(p, ')')) return;
    imports->imports_all = sdb__cy_accept(p, '*');
    while (!imports->imports_all && (!imports->imports.count || sdb__cy_accept(p, ','))) {
        const uint32_t at = cy_peek(p, 0)->at;

        CY_APPEND(p->c, imports->imports,
                  variable_named(p, sdb__cy_parse_name(p, "a variable")->text, at));
    }
    sdb__cy_expect(p, ')');
}

static struct cy_clause *parse_subquery_call(struct cy_parser *p, struct cy_query *query,
                                             uint32_t at)
{
    struct cy_query scope = {0}, *inner;
    struct cy_clause *clause;

    parse_imports(p, &scope);
    inner = sdb__cy_parse_subquery(p);
    inner->has_scope = scope.has_scope;
    inner->imports_all = scope.imports_all;
    inner->imports = scope.imports;
    if (sdb__cy_is_word(p, 0, "IN"))
        sdb__cy_stop(p->c, cy_peek(p, 0)->at, CY_E_UNSUPPORTED, "IN TRANSACTIONS is not "
                     "supported; leave it out, since one transaction may be larger than memory");
    clause = sdb__cy_add_clause(p, query, inner->writes ? C_EACH : C_CALL, at);
    clause->query = inner;
    return clause;
}

/* name[(arguments)] [YIELD * | YIELD column [AS variable] [WHERE condition]] */
static struct cy_clause *parse_procedure_call(struct cy_parser *p, struct cy_query *query,
                                              uint32_t at)
{
    const bool is_first = !query->clauses.count && !p->nesting;
    struct cy_clause *clause = sdb__cy_add_clause(p, query, C_PROCEDURE, at);
    struct cy_expr *x = sdb__cy_expr(p->c, X_CALL, cy_peek(p, 0)->at, NULL, NULL);
    const char *variable = NULL;

    do (void)sdb__cy_parse_name(p, "the name of a procedure");
    while (sdb__cy_accept(p, '.'));
    x->name = memcpy(sdb__cy_new(p->c, cy_consumed(p) - x->at + 1, 1), p->text + x->at,
                     cy_consumed(p) - x->at);
    if (sdb__cy_accept(p, '(') && !sdb__cy_accept(p, ')')) {
        do sdb__cy_add_arg(p->c, x, sdb__cy_parse_expr(p));
        while (sdb__cy_accept(p, ','));
        sdb__cy_expect(p, ')');
    }
    if (sdb__cy_accept_word(p, "YIELD") && !sdb__cy_accept(p, '*')) {
        do {
            CY_APPEND(p->c, x->names, sdb__cy_parse_name(p, "a column of the procedure"));
            variable = sdb__cy_accept_word(p, "AS") ? sdb__cy_parse_name(p, "a variable")->text
                                                    : x->names.at[0]->text;
        } while (sdb__cy_accept(p, ','));
        if (sdb__cy_accept_word(p, "WHERE")) clause->where = sdb__cy_parse_expr(p);
    }
    sdb__cy_add_item(p, clause, x, variable);
    clause->is_standalone = is_first && cy_peek(p, 0)->kind == TK_END;
    return clause;
}

void sdb__cy_parse_call(struct cy_parser *p, struct cy_query *query, uint32_t at, bool is_optional)
{
    struct cy_clause *clause = cy_is_name(cy_peek(p, 0)) ? parse_procedure_call(p, query, at)
                                                         : parse_subquery_call(p, query, at);

    if (is_optional && clause->kind == C_PROCEDURE)
        sdb__cy_stop(p->c, at, CY_E_UNSUPPORTED, "OPTIONAL CALL of a procedure is not supported; "
                     "put the call in a subquery");
    clause->is_optional = is_optional;
}

void sdb__cy_parse_load(struct cy_parser *p, struct cy_query *query, uint32_t at)
{
    struct cy_clause *clause = sdb__cy_add_clause(p, query, C_LOAD, at);
    struct cy_expr *source;
    struct value separator;

    sdb__cy_expect_word(p, "CSV");
    clause->has_headers = sdb__cy_accept_word(p, "WITH");
    if (clause->has_headers) sdb__cy_expect_word(p, "HEADERS");
    sdb__cy_expect_word(p, "FROM");
    source = sdb__cy_parse_expr(p);
    sdb__cy_expect_word(p, "AS");
    sdb__cy_add_item(p, clause, source, sdb__cy_parse_name(p, "a variable")->text);
    p->c->reads_files = true;
    clause->separator = 0;
    if (!sdb__cy_accept_word(p, "FIELDTERMINATOR")) return;
    at = cy_peek(p, 0)->at;
    if (cy_peek(p, 0)->kind != TK_STRING) sdb__cy_unexpected(p, "a string");
    separator = sdb__cy_parse_string(p);
    if (separator.size != 1 || strchr("\"\r\n", separator.data[0]))
        sdb__cy_stop(p->c, at, CY_E_SYNTAX, "FIELDTERMINATOR must be one ASCII character, and "
                     "not a quote or a line break");
    clause->separator = (char)separator.data[0];
}

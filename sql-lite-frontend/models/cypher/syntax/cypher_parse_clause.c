/* SPDX-License-Identifier: Apache-2.0 */
/* cypher_parse_clause.c: clauses, queries, and the commands for indexes and constraints. */
#include "sql-lite-frontend/models/cypher/syntax/cypher_parser.h"

static struct cy_query *parse_union(struct cy_parser *p);
static void parse_clauses(struct cy_parser *p, struct cy_query *query);

struct cy_clause *sdb__cy_add_clause(struct cy_parser *p, struct cy_query *query,
                                     enum cy_clause_kind kind, uint32_t at)
{
    struct cy_clause *clause = sdb__cy_new(p->c, 1, sizeof *clause);

    clause->kind = (uint8_t)kind;
    clause->at = at;
    CY_APPEND(p->c, query->clauses, clause);
    query->writes |= kind >= C_CREATE;
    return clause;
}

static struct cy_item *new_item(struct cy_parser *p, struct cy_expr *x, const char *name)
{
    struct cy_item *item = sdb__cy_new(p->c, 1, sizeof *item);

    *item = (struct cy_item){.expr = x, .name = name, .has_alias = name != NULL};
    return item;
}

void sdb__cy_add_item(struct cy_parser *p, struct cy_clause *clause, struct cy_expr *x,
                      const char *name)
{
    CY_APPEND(p->c, clause->items, new_item(p, x, name));
}

static const char *parse_variable(struct cy_parser *p)
{
    return sdb__cy_parse_name(p, "a variable")->text;
}

/* ---- reading ------------------------------------------------------------------------------ */

static void parse_parts(struct cy_parser *p, struct cy_clause *clause)
{
    do CY_APPEND(p->c, clause->parts, sdb__cy_parse_part(p));
    while (sdb__cy_accept(p, ','));
}

static void parse_match(struct cy_parser *p, struct cy_clause *clause)
{
    parse_parts(p, clause);
    if (sdb__cy_accept_word(p, "WHERE")) clause->where = sdb__cy_parse_expr(p);
}

static void parse_unwind(struct cy_parser *p, struct cy_clause *clause)
{
    struct cy_expr *list = sdb__cy_parse_expr(p);

    sdb__cy_expect_word(p, "AS");
    sdb__cy_add_item(p, clause, list, parse_variable(p));
}

/* A column without an alias is named by its text. */
static void parse_column(struct cy_parser *p, struct cy_clause *clause)
{
    const uint32_t at = cy_peek(p, 0)->at;
    struct cy_expr *x = sdb__cy_parse_expr(p);
    const uint32_t size = cy_consumed(p) - at;
    struct cy_item *item = new_item(p, x, sdb__cy_accept_word(p, "AS") ? parse_variable(p) : NULL);

    if (!item->name)
        item->name = x->kind == X_VARIABLE
                         ? x->name : memcpy(sdb__cy_new(p->c, size + 1, 1), p->text + at, size);
    CY_APPEND(p->c, clause->items, item);
}

static void parse_order(struct cy_parser *p, struct cy_clause *clause)
{
    sdb__cy_expect_word(p, "BY");
    do {
        struct cy_item *item = new_item(p, sdb__cy_parse_expr(p), NULL);

        item->is_descending = sdb__cy_accept_word(p, "DESC") ||
                              sdb__cy_accept_word(p, "DESCENDING");
        if (!item->is_descending && !sdb__cy_accept_word(p, "ASC"))
            (void)sdb__cy_accept_word(p, "ASCENDING");
        CY_APPEND(p->c, clause->orders, item);
    } while (sdb__cy_accept(p, ','));
}

static void parse_projection(struct cy_parser *p, struct cy_clause *clause)
{
    clause->is_distinct = sdb__cy_accept_word(p, "DISTINCT");
    clause->has_star = sdb__cy_accept(p, '*');
    if (!clause->has_star) parse_column(p, clause);
    while (sdb__cy_accept(p, ',')) parse_column(p, clause);
    if (sdb__cy_accept_word(p, "ORDER")) parse_order(p, clause);
    if (sdb__cy_accept_word(p, "SKIP") || sdb__cy_accept_word(p, "OFFSET"))
        clause->skip = sdb__cy_parse_expr(p);
    if (sdb__cy_accept_word(p, "LIMIT")) clause->limit = sdb__cy_parse_expr(p);
    if (clause->kind == C_WITH && sdb__cy_accept_word(p, "WHERE"))
        clause->where = sdb__cy_parse_expr(p);
}

struct cy_query *sdb__cy_parse_subquery(struct cy_parser *p)
{
    struct cy_query *query;

    sdb__cy_descend(p);
    sdb__cy_expect(p, '{');
    if (cy_peek(p, 0)->kind == '(' || cy_peek(p, 1)->kind == '=') {
        query = sdb__cy_new(p->c, 1, sizeof *query);
        parse_match(p, sdb__cy_add_clause(p, query, C_MATCH, cy_peek(p, 0)->at));
    } else {
        query = parse_union(p);
    }
    sdb__cy_expect(p, '}');
    p->nesting--;
    return query;
}

/* ---- writing ------------------------------------------------------------------------------ */

static struct cy_update *parse_update(struct cy_parser *p, struct cy_clause *clause, bool removes)
{
    struct cy_update *u = sdb__cy_new(p->c, 1, sizeof *u);
    struct cy_expr *x = sdb__cy_parse_operand(p);

    CY_APPEND(p->c, clause->updates, u);
    if (x->kind == X_VARIABLE && !removes) {
        u->kind = sdb__cy_accept(p, TK_PLUS_EQUAL) ? U_MERGE : U_REPLACE;
        if (u->kind == U_REPLACE) sdb__cy_expect(p, '=');
        u->target = x;
        u->value = sdb__cy_parse_expr(p);
        return u;
    }
    if (x->kind != X_PROPERTY && x->kind != X_INDEX && x->kind != X_LABELS)
        sdb__cy_stop(p->c, x->at, CY_E_SYNTAX, "expected a property or labels to %s",
                     removes ? "remove" : "set");
    u->target = x->args.at[0];
    u->names.at = x->names.at;
    u->names.count = x->names.count;
    if (x->kind == X_LABELS) {
        u->kind = removes ? U_REMOVE_LABELS : U_ADD_LABELS;
        return u;
    }
    if (x->kind == X_INDEX) u->key = x->args.at[1];
    if (!removes) sdb__cy_expect(p, '=');
    u->value = removes ? sdb__cy_expr(p->c, X_LITERAL, x->at, NULL, NULL) : sdb__cy_parse_expr(p);
    return u;
}

static void parse_updates(struct cy_parser *p, struct cy_clause *clause, bool removes)
{
    do (void)parse_update(p, clause, removes);
    while (sdb__cy_accept(p, ','));
}

static void parse_merge(struct cy_parser *p, struct cy_clause *clause)
{
    CY_APPEND(p->c, clause->parts, sdb__cy_parse_part(p));
    while (sdb__cy_accept_word(p, "ON")) {
        const bool on_create = sdb__cy_accept_word(p, "CREATE");

        if (!on_create && !sdb__cy_accept_word(p, "MATCH"))
            sdb__cy_unexpected(p, "CREATE or MATCH");
        sdb__cy_expect_word(p, "SET");
        do {
            struct cy_update *u = parse_update(p, clause, false);

            u->on_create = on_create;
            u->on_match = !on_create;
        } while (sdb__cy_accept(p, ','));
    }
}

static void parse_delete(struct cy_parser *p, struct cy_clause *clause, bool is_detach)
{
    if (is_detach) sdb__cy_expect_word(p, "DELETE");
    clause->is_detach = is_detach;
    do sdb__cy_add_item(p, clause, sdb__cy_parse_expr(p), NULL);
    while (sdb__cy_accept(p, ','));
}

/* Moves the updates into a subquery, so that all of them run for one item before the next item. */
static void nest_updates(struct cy_parser *p, struct cy_query *body)
{
    struct cy_query *updates = sdb__cy_new(p->c, 1, sizeof *updates);
    struct cy_clause *each;

    for (unsigned i = 1; i < body->clauses.count; i++)
        CY_APPEND(p->c, updates->clauses, body->clauses.at[i]);
    updates->writes = true;
    body->clauses.count = 1;
    each = sdb__cy_add_clause(p, body, C_EACH, updates->clauses.at[0]->at);
    each->query = updates;
    each->is_foreach = true;
}

/* FOREACH (x IN list | updates) runs the subquery UNWIND list AS x updates. */
static void parse_foreach(struct cy_parser *p, struct cy_clause *clause)
{
    struct cy_query *body = sdb__cy_new(p->c, 1, sizeof *body);
    struct cy_clause *unwind = sdb__cy_add_clause(p, body, C_UNWIND, clause->at);
    const char *name;

    sdb__cy_descend(p);
    sdb__cy_expect(p, '(');
    name = parse_variable(p);
    sdb__cy_expect_word(p, "IN");
    sdb__cy_add_item(p, unwind, sdb__cy_parse_expr(p), name);
    sdb__cy_expect(p, '|');
    parse_clauses(p, body);
    for (unsigned i = 1; i < body->clauses.count; i++)
        if (body->clauses.at[i]->kind < C_CREATE)
            sdb__cy_stop(p->c, body->clauses.at[i]->at, CY_E_COMPOSITION,
                         "FOREACH may contain only clauses that write");
    sdb__cy_expect(p, ')');
    p->nesting--;
    if (body->clauses.count > 2) nest_updates(p, body);
    clause->query = body;
    clause->is_foreach = unwind->is_foreach = true;
}

/* FILTER is WITH * WHERE. */
static void parse_filter(struct cy_parser *p, struct cy_clause *clause)
{
    (void)sdb__cy_accept_word(p, "WHERE");
    clause->has_star = true;
    clause->where = sdb__cy_parse_expr(p);
}

/* Consecutive CREATE clauses are joined, so that a script of thousands needs one operator. */
static struct cy_clause *create_clause(struct cy_parser *p, struct cy_query *query, uint32_t at)
{
    struct cy_clause *last = query->clauses.count ? query->clauses.at[query->clauses.count - 1]
                                                  : NULL;

    return last && last->kind == C_CREATE ? last : sdb__cy_add_clause(p, query, C_CREATE, at);
}

/* ---- queries ------------------------------------------------------------------------------ */

static const char *const unsupported_clauses[] = {
    "USE", "USING", "FINISH", "INSERT", "LET", "NEXT", "ALTER", "GRANT", "DENY", "REVOKE",
    "START", "STOP", "TERMINATE", NULL};

static bool parse_clause(struct cy_parser *p, struct cy_query *query)
{
    const uint32_t at = cy_peek(p, 0)->at;
    const bool is_optional = sdb__cy_accept_word(p, "OPTIONAL");
    const bool is_detach = sdb__cy_is_word(p, 0, "DETACH");
    const bool removes = sdb__cy_is_word(p, 0, "REMOVE");

    if (sdb__cy_accept_word(p, "CALL")) {
        sdb__cy_parse_call(p, query, at, is_optional);
    } else if (is_optional || sdb__cy_is_word(p, 0, "MATCH")) {
        struct cy_clause *clause = sdb__cy_add_clause(p, query, C_MATCH, at);

        sdb__cy_expect_word(p, "MATCH");
        clause->is_optional = is_optional;
        parse_match(p, clause);
    } else if (sdb__cy_accept_word(p, "RETURN")) {
        parse_projection(p, sdb__cy_add_clause(p, query, C_RETURN, at));
    } else if (sdb__cy_accept_word(p, "WITH")) {
        parse_projection(p, sdb__cy_add_clause(p, query, C_WITH, at));
    } else if (sdb__cy_accept_word(p, "FILTER")) {
        parse_filter(p, sdb__cy_add_clause(p, query, C_WITH, at));
    } else if (sdb__cy_accept_word(p, "UNWIND")) {
        parse_unwind(p, sdb__cy_add_clause(p, query, C_UNWIND, at));
    } else if (sdb__cy_accept_word(p, "CREATE")) {
        parse_parts(p, create_clause(p, query, at));
    } else if (sdb__cy_accept_word(p, "MERGE")) {
        parse_merge(p, sdb__cy_add_clause(p, query, C_MERGE, at));
    } else if (sdb__cy_accept_word(p, removes ? "REMOVE" : "SET")) {
        parse_updates(p, sdb__cy_add_clause(p, query, C_SET, at), removes);
    } else if (sdb__cy_accept_word(p, is_detach ? "DETACH" : "DELETE")) {
        parse_delete(p, sdb__cy_add_clause(p, query, C_DELETE, at), is_detach);
    } else if (sdb__cy_accept_word(p, "FOREACH")) {
        parse_foreach(p, sdb__cy_add_clause(p, query, C_EACH, at));
    } else if (sdb__cy_accept_word(p, "LOAD")) {
        sdb__cy_parse_load(p, query, at);
    } else {
        sdb__cy_refuse_words(p, unsupported_clauses, "", "");
        return false;
    }
    return true;
}

static void parse_clauses(struct cy_parser *p, struct cy_query *query)
{
    if (!parse_clause(p, query)) sdb__cy_unexpected(p, "a clause such as MATCH, CREATE or RETURN");
    while (!cy_returned(query) && parse_clause(p, query)) continue;
}

static struct cy_query *parse_union(struct cy_parser *p)
{
    struct cy_query *first = sdb__cy_new(p->c, 1, sizeof *first), *last = first;

    parse_clauses(p, first);
    while (sdb__cy_is_word(p, 0, "UNION")) {
        const uint32_t at = p->tokens[p->next++].at;
        const bool is_all = sdb__cy_accept_word(p, "ALL");

        if (last != first && is_all != first->is_union_all)
            sdb__cy_stop(p->c, at, CY_E_COMPOSITION, "UNION and UNION ALL cannot be combined");
        first->is_union_all = is_all;
        last = last->next = sdb__cy_new(p->c, 1, sizeof *last);
        parse_clauses(p, last);
        first->writes |= last->writes;
    }
    return first;
}

/* ---- indexes and constraints -------------------------------------------------------------- */

static const char *const unsupported_objects[] = {
    "TEXT", "POINT", "FULLTEXT", "VECTOR", "LOOKUP", "DATABASE", "DATABASES", "ALIAS", "USER",
    "USERS", "ROLE", "ROLES", "PRIVILEGES", "PROCEDURES", "FUNCTIONS", "SETTINGS", "TRANSACTIONS",
    NULL};

/* `owner`: the variable before each key, or NULL. */
static void parse_index_keys(struct cy_parser *p, struct cy_command *command, const char *owner)
{
    const bool in_parentheses = sdb__cy_accept(p, '(');

    do {
        const uint32_t at = cy_peek(p, 0)->at;
        struct cy_name *key;

        if (owner && strcmp(parse_variable(p), owner) != 0)
            sdb__cy_stop(p->c, at, CY_E_UNDEFINED, "expected a property of `%.80s`", owner);
        if (owner) sdb__cy_expect(p, '.');
        key = sdb__cy_parse_name(p, "a property key");
        for (unsigned i = 0; i < command->keys.count; i++)
            if (strcmp(command->keys.at[i]->text, key->text) == 0)
                sdb__cy_stop(p->c, at, CY_E_SCHEMA, "property `%.80s` is given twice", key->text);
        if (command->keys.count == GRAPH_INDEX_KEYS_MAX)
            sdb__cy_stop(p->c, at, CY_E_LIMIT, "an index or constraint may have at most %d "
                         "properties", GRAPH_INDEX_KEYS_MAX);
        CY_APPEND(p->c, command->keys, key);
    } while (in_parentheses && sdb__cy_accept(p, ','));
    if (in_parentheses) sdb__cy_expect(p, ')');
}

/* (n:Label) or ()-[r:TYPE]-(), then ON, REQUIRE or ASSERT, then n.key or (n.key, …). */
static void parse_index_pattern(struct cy_parser *p, struct cy_command *command)
{
    const struct cy_part *part = sdb__cy_parse_part(p);
    const struct cy_element *element = part->elements.at[part->elements.count > 1];

    if (part->elements.count > 3 || !element->name || element->labels.count > 1 ||
        element->properties || element->where || element->is_variable_length)
        sdb__cy_stop(p->c, part->at, CY_E_SYNTAX, "expected (n:Label) or ()-[r:TYPE]-()");
    command->on_edges = part->elements.count > 1;
    command->label = element->labels.count ? element->labels.at[0] : NULL;
    if (!command->is_unique || !sdb__cy_accept_word(p, "ASSERT"))
        sdb__cy_expect_word(p, command->is_unique ? "REQUIRE" : "ON");
    parse_index_keys(p, command, element->name);
    if (!command->is_unique) return;
    sdb__cy_expect_word(p, "IS");
    (void)sdb__cy_accept_word(p, command->on_edges ? "RELATIONSHIP" : "NODE");
    if (!sdb__cy_accept_word(p, "UNIQUE"))
        sdb__cy_stop(p->c, cy_peek(p, 0)->at, CY_E_UNSUPPORTED, "NODE KEY, NOT NULL and type "
                     "constraints are not supported; the only kind is IS UNIQUE");
}

static void parse_if_exists(struct cy_parser *p, struct cy_command *command)
{
    if (!sdb__cy_accept_word(p, "IF")) return;
    if (command->kind == CY_CREATE_INDEX) sdb__cy_expect_word(p, "NOT");
    sdb__cy_expect_word(p, "EXISTS");
    command->is_lenient = true;
}

static void parse_index_command(struct cy_parser *p, struct cy_command *command)
{
    command->kind = sdb__cy_is_word(p, 0, "CREATE") ? CY_CREATE_INDEX : CY_DROP_INDEX;
    p->next++;
    sdb__cy_refuse_words(p, unsupported_objects, command->kind == CY_DROP_INDEX ? "DROP "
                                                                                : "CREATE ",
                         sdb__cy_is_word(p, 1, "INDEX") ? " INDEX" : "");
    (void)sdb__cy_accept_word(p, "RANGE");
    command->is_unique = sdb__cy_accept_word(p, "CONSTRAINT");
    if (!command->is_unique && !sdb__cy_accept_word(p, "INDEX"))
        sdb__cy_unexpected(p, "INDEX or CONSTRAINT");
    if (!sdb__cy_is_word(p, 0, "IF") && !sdb__cy_is_word(p, 0, "FOR") &&
        !sdb__cy_is_word(p, 0, "ON"))
        command->name = sdb__cy_parse_name(p, "a name, FOR or ON");
    parse_if_exists(p, command);
    if (command->name && command->kind == CY_DROP_INDEX) return;
    if (!sdb__cy_accept_word(p, "ON")) sdb__cy_expect_word(p, "FOR");
    if (command->is_unique || !sdb__cy_accept(p, ':')) {
        parse_index_pattern(p, command);
        return;
    }
    command->label = sdb__cy_parse_name(p, "a label");
    parse_index_keys(p, command, NULL);
}

static void parse_show(struct cy_parser *p, struct cy_command *command)
{
    command->kind = CY_SHOW_INDEXES;
    sdb__cy_refuse_words(p, unsupported_objects, "SHOW ", "");
    (void)sdb__cy_accept_word(p, "ALL");
    command->is_unique = sdb__cy_accept_word(p, "CONSTRAINTS") ||
                         sdb__cy_accept_word(p, "CONSTRAINT");
    if (!command->is_unique && !sdb__cy_accept_word(p, "INDEXES") &&
        !sdb__cy_accept_word(p, "INDEX"))
        sdb__cy_unexpected(p, "INDEXES or CONSTRAINTS");
    sdb__cy_refuse_words(p, (const char *const[]){"YIELD", "WHERE", NULL}, "", " after SHOW");
}

static void skip_version(struct cy_parser *p)
{
    const uint32_t at = cy_peek(p, 0)->at;
    const struct cy_expr *version;

    if (!sdb__cy_accept_word(p, "CYPHER")) return;
    version = sdb__cy_parse_expr(p);
    if (version->kind != X_LITERAL || !cy_is(&version->value, T_INT) ||
        (version->value.i != 5 && version->value.i != 25))
        sdb__cy_stop(p->c, at, CY_E_UNSUPPORTED,
                     "CYPHER options other than the versions 5 and 25 are not supported");
}

static struct cy_command *parse_command(struct cy_parser *p)
{
    struct cy_command *command;

    if (cy_peek(p, 0)->kind == TK_END) return NULL;
    command = sdb__cy_new(p->c, 1, sizeof *command);
    skip_version(p);
    command->at = cy_peek(p, 0)->at;
    if (sdb__cy_accept_word(p, "SHOW")) {
        parse_show(p, command);
    } else if (sdb__cy_is_word(p, 0, "DROP") ||
               (sdb__cy_is_word(p, 0, "CREATE") && cy_peek(p, 1)->kind == TK_WORD &&
                cy_peek(p, 2)->kind != '=' && cy_peek(p, 2)->kind != '(')) {
        parse_index_command(p, command);
    } else {
        command->is_explain = sdb__cy_accept_word(p, "EXPLAIN");
        command->is_profile = !command->is_explain && sdb__cy_accept_word(p, "PROFILE");
        command->query = parse_union(p);
    }
    if (cy_peek(p, 0)->kind != TK_END)
        sdb__cy_unexpected(p, command->query && !cy_returned(command->query)
                                  ? "another clause" : "the end of the statement");
    return command;
}

static void parse_guarded(struct cy_parser *p, uint32_t max_bytes, struct cy_command **out)
{
    if (setjmp(p->c->escape)) return;
    p->c->parse->end = p->text + sdb__cy_tokenize(p, max_bytes);
    *out = parse_command(p);
}

sdb_status sdb__cy_parse(struct cy_compiler *c, uint32_t max_bytes, struct cy_command **out)
{
    struct cy_parser p = {.c = c, .text = c->parse->text};

    parse_guarded(&p, max_bytes, out);
    sdb__mem_free(c->parse->arena->allocator, p.tokens);
    return c->parse->status;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* graphql_parser.c: a recursive descent parser for executable GraphQL documents. */
#include "services/web/translate/graphql.h"

struct parser {
    struct gql_document *document;
    const struct gql_token *at; /* never past GQL_END */
    bool is_constant;           /* in a variable's definition, which cannot use variables */
};

static bool accept(struct parser *p, int kind)
{
    if (p->at->kind != kind) return false;
    p->at++;
    return true;
}

static bool accept_word(struct parser *p, const char *word)
{
    return slice_is_text(p->at->text, word) && accept(p, GQL_NAME);
}

static sdb_status fail_expected(struct parser *p, const char *what)
{
    const sdb_slice found = p->at->kind == GQL_END ? slice_of_text("the end") : p->at->text;

    return GQL_FAIL(p->document, p->at, "syntax error: expected %s, found %.*s", what,
                    SHOWN(found));
}

static sdb_status expect(struct parser *p, int kind)
{
    const char quoted[] = {'"', (char)kind, '"', 0};

    return accept(p, kind) ? SDB_OK : fail_expected(p, kind == GQL_NAME ? "a name" : quoted);
}

static sdb_status parse_name(struct parser *p, sdb_slice *out_name)
{
    *out_name = p->at->text;
    return expect(p, GQL_NAME);
}

static sdb_status parse_value(struct parser *p)
{
    if (accept(p, GQL_NAME) || accept(p, GQL_NUMBER) || accept(p, GQL_STRING)) return SDB_OK;
    if (!p->is_constant && accept(p, '$')) return expect(p, GQL_NAME);
    if (accept(p, '[')) {
        while (!accept(p, ']')) TRY(parse_value(p));
        return SDB_OK;
    }
    if (!accept(p, '{')) return fail_expected(p, "a value");
    while (!accept(p, '}')) {
        TRY(expect(p, GQL_NAME));
        TRY(expect(p, ':'));
        TRY(parse_value(p));
    }
    return SDB_OK;
}

/* Reads a name into a new head of the list. */
static sdb_status push_argument(struct parser *p, struct gql_argument **list)
{
    struct gql_argument *argument = sdb__arena_alloc(p->document->arena, sizeof *argument);

    if (!argument) return SDB_NOMEM;
    *argument = (struct gql_argument){.name = p->at, .next = *list};
    *list = argument;
    return expect(p, GQL_NAME);
}

static sdb_status parse_arguments(struct parser *p, struct gql_argument **list)
{
    if (!accept(p, '(')) return SDB_OK;
    do {
        TRY(push_argument(p, list));
        TRY(expect(p, ':'));
        (*list)->value = p->at;
        TRY(parse_value(p));
    } while (!accept(p, ')'));
    return SDB_OK;
}

static sdb_status parse_directives(struct parser *p, struct gql_node *node)
{
    node->directive_tokens.from = p->at;
    while (accept(p, '@')) {
        TRY(push_argument(p, &node->directives));
        TRY(parse_arguments(p, &node->directives->arguments));
    }
    node->directive_tokens.to = p->at;
    return SDB_OK;
}

typedef sdb_status node_parser(struct parser *p, struct gql_node *node);

static sdb_status parse_node(struct parser *p, node_parser *parse, struct gql_node **out_node)
{
    struct gql_node *node = sdb__arena_alloc(p->document->arena, sizeof *node);

    if (!node) return SDB_NOMEM;
    *node = (struct gql_node){.tokens.from = p->at, .name = {"", 0}};
    *out_node = node;
    TRY(parse(p, node));
    node->tokens.to = p->at;
    return SDB_OK;
}

/* Parses a node whose name must be unique in its list, and appends it. */
static sdb_status parse_definition(struct parser *p, node_parser *parse, const char *plural,
                                   struct gql_node **list)
{
    struct gql_node *node;

    TRY(parse_node(p, parse, &node));
    for (size_t count = 1; *list; list = &(*list)->next, count++) {
        if (count == GQL_MAX_DEFINITIONS)
            return GQL_FAIL(p->document, node->tokens.from, "there are more than %d %s",
                            GQL_MAX_DEFINITIONS, plural);
        if (!node->name.size || !(*list)->name.size)
            return GQL_FAIL(p->document, node->tokens.from,
                            "an operation without a name must be the only one");
        if (slices_equal(node->name, (*list)->name))
            return GQL_FAIL(p->document, node->tokens.from, "two %s are named \"%.*s\"", plural,
                            SHOWN(node->name));
    }
    *list = node;
    return SDB_OK;
}

static node_parser parse_selection;

static sdb_status parse_selection_set(struct parser *p, struct gql_node *parent)
{
    struct gql_node **tail = &parent->selections;

    TRY(expect(p, '{'));
    do {
        TRY(parse_node(p, parse_selection, tail));
        tail = &(*tail)->next;
    } while (!accept(p, '}'));
    return SDB_OK;
}

static sdb_status parse_selection(struct parser *p, struct gql_node *node)
{
    if (!accept(p, '.')) {
        node->kind = GQL_FIELD;
        TRY(parse_name(p, &node->key));
        node->name = node->key;
        if (accept(p, ':')) TRY(parse_name(p, &node->name));
        TRY(parse_arguments(p, &node->arguments));
        TRY(parse_directives(p, node));
        return p->at->kind == '{' ? parse_selection_set(p, node) : SDB_OK;
    }
    if (accept_word(p, "on"))
        TRY(parse_name(p, &node->type_condition));
    else if (p->at->kind == GQL_NAME)
        TRY(parse_name(p, &node->name));
    node->kind = node->name.size ? GQL_SPREAD : GQL_INLINE_FRAGMENT;
    TRY(parse_directives(p, node));
    return node->kind == GQL_SPREAD ? SDB_OK : parse_selection_set(p, node);
}

static sdb_status parse_type(struct parser *p, bool *out_is_required)
{
    const bool is_list = accept(p, '[');

    if (is_list) TRY(parse_type(p, out_is_required));
    TRY(expect(p, is_list ? ']' : GQL_NAME));
    *out_is_required = accept(p, '!');
    return SDB_OK;
}

static sdb_status parse_variable(struct parser *p, struct gql_node *node)
{
    node->kind = GQL_VARIABLE;
    TRY(expect(p, '$'));
    TRY(parse_name(p, &node->name));
    TRY(expect(p, ':'));
    TRY(parse_type(p, &node->is_required));
    if (accept(p, '=')) {
        node->default_value = p->at;
        TRY(parse_value(p));
    }
    return parse_directives(p, node);
}

static sdb_status parse_operation(struct parser *p, struct gql_node *node)
{
    if (accept_word(p, "mutation"))
        node->kind = GQL_MUTATION;
    else if (accept_word(p, "subscription"))
        node->kind = GQL_SUBSCRIPTION;
    else if (!accept_word(p, "query") && p->at->kind != '{')
        return fail_expected(p, "an operation or a fragment");
    if (p->at->kind == GQL_NAME) TRY(parse_name(p, &node->name));
    for (p->is_constant = accept(p, '('); p->is_constant; p->is_constant = !accept(p, ')'))
        TRY(parse_definition(p, parse_variable, "variables", &node->variables));
    TRY(parse_directives(p, node));
    return parse_selection_set(p, node);
}

static sdb_status parse_fragment(struct parser *p, struct gql_node *node)
{
    node->kind = GQL_FRAGMENT;
    p->at++;
    if (slice_is_text(p->at->text, "on")) return fail_expected(p, "the fragment's name");
    TRY(parse_name(p, &node->name));
    if (!accept_word(p, "on")) return fail_expected(p, "\"on\"");
    TRY(parse_name(p, &node->type_condition));
    TRY(parse_directives(p, node));
    return parse_selection_set(p, node);
}

/* Each recursion of the parser opens a bracket, so this bounds them all. */
static sdb_status check_nesting(const struct parser *p)
{
    int depth = 0;

    for (const struct gql_token *at = p->at; at->kind != GQL_END; at++) {
        depth += (at->kind == '{' || at->kind == '[') - (at->kind == '}' || at->kind == ']');
        if (depth > GQL_MAX_NESTING)
            return GQL_FAIL(p->document, at, "brackets are nested more than %d deep",
                            GQL_MAX_NESTING);
    }
    return SDB_OK;
}

sdb_status sdb__gql_parse(struct gql_document *document, sdb_slice source)
{
    struct parser p = {.document = document};

    TRY(sdb__gql_tokenize(document, source));
    p.at = (const void *)document->tokens.data;
    TRY(check_nesting(&p));
    while (p.at->kind != GQL_END)
        TRY(slice_is_text(p.at->text, "fragment")
                ? parse_definition(&p, parse_fragment, "fragments", &document->fragments)
                : parse_definition(&p, parse_operation, "operations", &document->operations));
    return document->operations ? SDB_OK : fail_expected(&p, "an operation");
}

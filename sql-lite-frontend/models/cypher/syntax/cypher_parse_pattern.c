/* SPDX-License-Identifier: Apache-2.0 */
/* cypher_parse_pattern.c: patterns of nodes and relationships. */
#include "sql-lite-frontend/models/cypher/syntax/cypher_parser.h"

static int kind_at(const struct cy_parser *p, size_t index)
{
    return cy_token(p, index)->kind;
}

bool sdb__cy_at_pattern(const struct cy_parser *p, size_t ahead)
{
    size_t i = p->next + ahead, inner = i + 1;
    int kind;

    if (kind_at(p, i) != '(') return false;
    if (cy_is_name(cy_token(p, inner))) inner++;
    kind = kind_at(p, inner);
    if (kind != ')' && kind != ':' && kind != '{' && !sdb__cy_is_word(p, inner - p->next, "WHERE"))
        return false;
    i = p->tokens[i].partner + 1;
    if (kind_at(p, i) == '<') i++;
    if (kind_at(p, i++) != '-') return false;
    if (kind_at(p, i) == '[') i = p->tokens[i].partner + 1;
    if (kind_at(p, i++) != '-') return false;
    return kind_at(p, i + (kind_at(p, i) == '>')) == '(';
}

/* :A:B for all labels, and :A|B or :A|:B for any. */
static void parse_labels(struct cy_parser *p, struct cy_element *element, bool is_node)
{
    const char *what = is_node ? "a label" : "a relationship type";

    if (!sdb__cy_accept(p, ':')) return;
    CY_APPEND(p->c, element->labels, sdb__cy_parse_name(p, what));
    element->any_label = !is_node || cy_peek(p, 0)->kind == '|';
    while (sdb__cy_accept(p, element->any_label ? '|' : ':')) {
        if (element->any_label) (void)sdb__cy_accept(p, ':');
        CY_APPEND(p->c, element->labels, sdb__cy_parse_name(p, what));
    }
}

static uint32_t parse_bound(struct cy_parser *p, uint32_t missing)
{
    const uint32_t at = cy_peek(p, 0)->at;
    struct value bound;

    if (cy_peek(p, 0)->kind == '-')
        sdb__cy_stop(p->c, at, CY_E_EDGE_PATTERN, "the length of a path cannot be negative");
    if (cy_peek(p, 0)->kind == TK_PARAMETER)
        sdb__cy_stop(p->c, at, CY_E_PARAMETER_USE, "the length of a path cannot be a parameter");
    if (cy_peek(p, 0)->kind != TK_NUMBER) return missing;
    bound = sdb__cy_parse_number(p, false);
    if (bound.type != VALUE_INT)
        sdb__cy_stop(p->c, at, CY_E_EDGE_PATTERN, "the length of a path must be an integer");
    return bound.i < CY_UNBOUNDED ? (uint32_t)bound.i : CY_UNBOUNDED;
}

static void parse_length(struct cy_parser *p, struct cy_element *element)
{
    bool has_min;

    if (cy_peek(p, 0)->kind == TK_RANGE || cy_peek(p, 0)->kind == TK_NUMBER)
        sdb__cy_stop(p->c, cy_peek(p, 0)->at, CY_E_EDGE_PATTERN,
                     "a range of lengths must begin with *, as in [:KNOWS*1..3]");
    if (!sdb__cy_accept(p, '*')) return;
    element->is_variable_length = true;
    has_min = cy_peek(p, 0)->kind == TK_NUMBER;
    element->min = parse_bound(p, 1);
    element->max = sdb__cy_accept(p, TK_RANGE) ? parse_bound(p, CY_UNBOUNDED)
                   : has_min                   ? element->min : CY_UNBOUNDED;
}

/* What is between the brackets of a node or relationship. */
static void parse_details(struct cy_parser *p, struct cy_element *element, bool is_node)
{
    if (cy_is_name(cy_peek(p, 0)) && !sdb__cy_is_word(p, 0, "WHERE"))
        element->name = sdb__cy_parse_name(p, "a variable")->text;
    parse_labels(p, element, is_node);
    if (!is_node) parse_length(p, element);
    if (cy_peek(p, 0)->kind == '{' || cy_peek(p, 0)->kind == TK_PARAMETER)
        element->properties = sdb__cy_parse_atom(p);
    if (sdb__cy_accept_word(p, "WHERE")) element->where = sdb__cy_parse_expr(p);
    sdb__cy_expect(p, is_node ? ')' : ']');
}

static struct cy_element *add_element(struct cy_parser *p, struct cy_part *part)
{
    struct cy_element *element = sdb__cy_new(p->c, 1, sizeof *element);

    element->at = cy_peek(p, 0)->at;
    element->min = element->max = 1;
    CY_APPEND(p->c, part->elements, element);
    return element;
}

static void parse_relationship(struct cy_parser *p, struct cy_element *edge)
{
    const bool points_left = sdb__cy_accept(p, '<');
    bool points_right;

    sdb__cy_expect(p, '-');
    if (sdb__cy_accept(p, '[')) parse_details(p, edge, false);
    sdb__cy_expect(p, '-');
    points_right = sdb__cy_accept(p, '>');
    edge->direction = points_left == points_right ? SDB_GRAPH_BOTH
                      : points_left               ? SDB_GRAPH_IN : SDB_GRAPH_OUT;
}

static bool at_relationship(const struct cy_parser *p)
{
    const size_t dash = cy_peek(p, 0)->kind == '<';

    return cy_peek(p, dash)->kind == '-';
}

struct cy_part *sdb__cy_parse_part(struct cy_parser *p)
{
    struct cy_part *part = sdb__cy_new(p->c, 1, sizeof *part);
    unsigned parentheses = 0;

    part->at = cy_peek(p, 0)->at;
    if (cy_is_name(cy_peek(p, 0)) && cy_peek(p, 1)->kind == '=') {
        part->name = sdb__cy_parse_name(p, "a variable")->text;
        p->next++;
    }
    part->search = sdb__cy_accept_word(p, "SHORTESTPATH")       ? CY_ONE_SHORTEST
                   : sdb__cy_accept_word(p, "ALLSHORTESTPATHS") ? CY_ALL_SHORTEST : CY_EVERY_PATH;
    for (; cy_peek(p, 0)->kind == '(' && cy_peek(p, 1)->kind == '('; p->next++) parentheses++;
    if (part->search && !parentheses) sdb__cy_unexpected(p, "a pattern in parentheses");
    for (;;) {
        struct cy_element *element = add_element(p, part);

        sdb__cy_expect(p, '(');
        parse_details(p, element, true);
        if (!at_relationship(p)) break;
        parse_relationship(p, add_element(p, part));
    }
    while (parentheses--) sdb__cy_expect(p, ')');
    return part;
}

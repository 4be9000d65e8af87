/* SPDX-License-Identifier: Apache-2.0 */
/*
 * regex_limits.c: estimates what a pattern costs glibc's regcomp, which has no limits of its own.
 *
 * - It parses groups recursively, so their depth is limited.
 * - It expands x{n} and x+ by copying x, so nested counts multiply. The expanded size is limited.
 * - It stores, for each operator (| ? * and group), all nodes reachable without consuming input.
 *   That is quadratic, so the number of operators after expansion is limited.
 * - It copies those sets at each anchor, and recomputes them in each loop over an expression that
 *   can be empty, such as (a*)*. Both are called anchors below. The cost is exponential in the
 *   number of anchors that can be passed without consuming input, so that number is limited.
 * - Near such a loop it follows every path that matches the empty string, so those are counted.
 * - regexec recurses without end on a repeated back-reference that matches the empty string.
 */
#include "engine/text/regex_limits.h"

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

enum {
    DEPTH_MAX = 250,
    NODES_MAX = 100000,
    OPERATORS_MAX = 10000,
    ADJACENT_ANCHORS_MAX = 8,
    ANCHORED_OPERATORS_MAX = 20000, /* operators, doubled for each anchor in a row */
    EMPTY_PATHS_MAX = 500,
    COUNT_MAX = 1000000, /* where a repeat count saturates; regcomp refuses far smaller ones */
    BACKREFS = 10        /* \1 to \9 */
};

/* The cost of a subexpression after expansion. */
struct cost {
    uint64_t nodes, operators;
    uint64_t head, tail; /* anchors before the first, and after the last, consumed character */
    uint64_t paths;      /* ways to match the empty string, saturating; 0: it consumes input */
    bool empty_backref;  /* it has a back-reference that can match the empty string */
};

static const struct cost anchor = {.nodes = 1, .operators = 1, .head = 1, .tail = 1, .paths = 1};

struct parser {
    const char *at;
    const char *problem;
    uint64_t anchors; /* the most in a row so far */
    uint64_t paths;   /* the most of any run of subexpressions so far */
    bool has_empty_loop;
    unsigned groups;
    bool group_consumes[BACKREFS];
};

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static uint64_t saturate(uint64_t paths)
{
    return paths > EMPTY_PATHS_MAX ? EMPTY_PATHS_MAX + 1 : paths;
}

static void check(struct parser *parser, const struct cost *cost)
{
    parser->anchors = larger(parser->anchors, larger(cost->head, cost->tail));
    parser->paths = larger(parser->paths, cost->paths);
    if (cost->nodes > NODES_MAX)
        parser->problem = "it has more than 100000 elements once repeats are expanded";
    else if (cost->operators > OPERATORS_MAX)
        parser->problem = "it has more than 10000 operators once repeats are expanded";
    else if (parser->anchors > ADJACENT_ANCHORS_MAX)
        parser->problem = "it has more than 8 anchors or empty loops in a row";
    else if (cost->operators << parser->anchors > ANCHORED_OPERATORS_MAX)
        parser->problem = "it has too many operators for its anchors or empty loops in a row";
    else if (parser->has_empty_loop && parser->paths > EMPTY_PATHS_MAX)
        parser->problem = "it has an empty loop and more than 500 ways to match the empty string";
}

static void add(struct cost *sum, const struct cost *part)
{
    sum->nodes += part->nodes;
    sum->operators += part->operators;
    sum->empty_backref = sum->empty_backref || part->empty_backref;
}

const char *sdb__regex_skip_brackets(const char *at)
{
    if (*at == '^') at++;
    if (*at == ']') at++;
    while (*at && *at != ']') {
        if (*at == '[' && at[1] && strchr(":.=", at[1])) {
            const char closer[] = {at[1], ']', '\0'};
            const char *found = strstr(at + 2, closer);

            at = found ? found + 2 : at + strlen(at);
        } else {
            at++;
        }
    }
    return *at ? at + 1 : at;
}

static uint64_t read_count(struct parser *parser, uint64_t if_absent)
{
    uint64_t count = 0;

    if (*parser->at < '0' || *parser->at > '9') return if_absent;
    for (; *parser->at >= '0' && *parser->at <= '9'; parser->at++)
        if (count < COUNT_MAX) count = count * 10 + (uint64_t)(*parser->at - '0');
    return count;
}

/* The empty paths through `copies` copies of an expression, of which `min` are required. */
static uint64_t repeated_paths(uint64_t paths, uint64_t min, uint64_t copies)
{
    uint64_t total = min == 0, product = 1;

    for (uint64_t i = 1; paths && i <= copies && i <= OPERATORS_MAX; i++) {
        product = saturate(product * paths);
        if (i >= min) total = saturate(total + product);
    }
    return total;
}

/* Applies the repeat operator at the parser's position to `cost`. */
static void parse_repeat(struct parser *parser, struct cost *cost)
{
    char symbol = *parser->at++;
    uint64_t min = symbol == '+', max = symbol == '?' ? 1 : UINT64_MAX, copies;

    if (symbol == '{') {
        min = max = read_count(parser, 0);
        if (*parser->at == '\\' && parser->at[1] == ',') parser->at++; /* glibc accepts \, */
        if (*parser->at == ',') {
            parser->at++;
            max = read_count(parser, UINT64_MAX);
        }
        if (*parser->at == '}') parser->at++;
    }
    copies = max == UINT64_MAX ? min + 1 : max;
    if (copies < min) copies = min;
    if (!copies) copies = 1; /* x{0} is built before it is dropped */
    cost->nodes *= copies;
    cost->operators = cost->operators * copies + (copies - min);
    if (cost->paths)
        cost->head = cost->tail = larger(cost->head, cost->tail) * copies + (max == UINT64_MAX);
    else if (max > 1)
        parser->anchors = larger(parser->anchors, cost->tail + cost->head);
    if (cost->paths && max == UINT64_MAX) parser->has_empty_loop = true;
    cost->paths = repeated_paths(cost->paths, min, copies);
    check(parser, cost);
    if (cost->empty_backref && cost->paths && max > 1)
        parser->problem = "it repeats a back-reference that can match the empty string";
}

static struct cost parse_escape(struct parser *parser)
{
    char escaped = *parser->at;
    struct cost cost = {.nodes = 1};

    if (!escaped) return cost;
    parser->at++;
    if (strchr("bB<>`'", escaped)) return anchor;
    if (escaped >= '1' && escaped <= '9') {
        cost.empty_backref = !parser->group_consumes[escaped - '0'];
        cost.paths = cost.empty_backref;
        cost.operators = 1;
    }
    return cost;
}

static struct cost parse_alternatives(struct parser *parser, unsigned depth);

static struct cost parse_atom(struct parser *parser, unsigned depth)
{
    char first = *parser->at++;
    struct cost cost = {.nodes = 1};

    if (first == '\\') return parse_escape(parser);
    if (first == '^' || first == '$') return anchor;
    if (first == '[') {
        parser->at = sdb__regex_skip_brackets(parser->at);
    } else if (first == '(' && depth == DEPTH_MAX) {
        parser->problem = "its groups nest more than 250 deep";
    } else if (first == '(') {
        unsigned group = ++parser->groups;

        cost = parse_alternatives(parser, depth + 1);
        if (*parser->at == ')') parser->at++;
        if (group < BACKREFS) parser->group_consumes[group] = !cost.paths;
        cost.nodes++;
        cost.operators++;
    } else {
        for (; (*parser->at & 0xc0) == 0x80 && cost.nodes < 4; parser->at++) cost.nodes++;
    }
    return cost;
}

static struct cost parse_sequence(struct parser *parser, unsigned depth)
{
    struct cost sum = {.paths = 1};
    uint64_t run = 1; /* empty paths since the last atom that consumes input */

    while (!parser->problem && *parser->at && *parser->at != '|' &&
           (*parser->at != ')' || !depth)) {
        struct cost atom = parse_atom(parser, depth);

        while (!parser->problem && *parser->at && strchr("*+?{", *parser->at))
            parse_repeat(parser, &atom);
        if (parser->problem) break;
        add(&sum, &atom);
        parser->anchors = larger(parser->anchors, sum.tail + atom.head);
        if (sum.paths) sum.head += atom.head;
        sum.tail = atom.paths ? sum.tail + atom.tail : atom.tail;
        sum.paths = saturate(sum.paths * atom.paths);
        run = atom.paths ? saturate(run * atom.paths) : 1;
        parser->paths = larger(parser->paths, run);
        check(parser, &sum);
    }
    return sum;
}

static struct cost parse_alternatives(struct parser *parser, unsigned depth)
{
    struct cost sum = {.paths = 0};

    for (;;) {
        struct cost branch = parse_sequence(parser, depth);

        if (parser->problem) return sum;
        add(&sum, &branch);
        sum.head = branch.paths ? sum.head + branch.head : larger(sum.head, branch.head);
        sum.tail = branch.paths ? sum.tail + branch.tail : larger(sum.tail, branch.tail);
        sum.paths = saturate(sum.paths + branch.paths);
        check(parser, &sum);
        if (parser->problem || *parser->at != '|') return sum;
        parser->at++;
        sum.operators++;
    }
}

const char *sdb__regex_exceeded_limit(const char *pattern)
{
    struct parser parser = {.at = pattern};

    (void)parse_alternatives(&parser, 0);
    return parser.problem;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * influxql_parse.c: a recursive-descent parser of InfluxQL, without a separate lexer.
 *
 * Whether a slash divides or begins a regular expression depends on its place. After an error,
 * the parser is at the end of the text, and its functions return a node that stands for nothing.
 */
#include <stdarg.h>
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/text/json.h"
#include "engine/value/value.h"
#include "index/series/series_time.h"
#include "services/protocols/metrics/influxql.h"

const char *const sdb__influxql_functions[IQL_FUNCTION_COUNT] = {
    "count", "sum", "mean", "median", "stddev", "spread", "min", "max", "first", "last"};

struct iql_parser {
    const char *start, *at, *end;
    sdb_slice parameters;
    struct arena *arena;
    sdb_status status;
    unsigned depth, nodes;
    struct iql_expr nothing;
};

__attribute__((format(printf, 3, 4))) static void iql_fail(struct iql_parser *p, sdb_status status,
                                                           const char *format, ...)
{
    va_list arguments;
    char what[200];

    va_start(arguments, format);
    (void)vsnprintf(what, sizeof what, format, arguments);
    va_end(arguments);
    if (p->status == SDB_OK)
        p->status = FAIL(status, "error parsing query: %s at char %td", what, p->at - p->start + 1);
    p->at = p->end;
}

static struct iql_expr *iql_node(struct iql_parser *p, enum iql_kind kind)
{
    struct iql_expr *x = p->status == SDB_OK ? sdb__arena_alloc(p->arena, sizeof *x) : NULL;

    if (!x) iql_fail(p, SDB_NOMEM, "out of memory");
    if (++p->nodes > INFLUXQL_NODES_MAX)
        iql_fail(p, SDB_LIMIT, "a query can have at most %d terms", INFLUXQL_NODES_MAX);
    if (!x) x = &p->nothing;
    *x = (struct iql_expr){.kind = kind, .name = "", .column = -1};
    return x;
}

/* ---- tokens ------------------------------------------------------------------------------- */

static char iql_peek(struct iql_parser *p)
{
    for (;;) {
        const bool is_block = p->at[0] == '/' && p->at[1] == '*';

        if (is_block || (p->at[0] == '-' && p->at[1] == '-')) {
            const char *end = strstr(p->at + 2, is_block ? "*/" : "\n");

            if (!end && is_block) iql_fail(p, SDB_INVALID, "unterminated comment");
            p->at = end ? end + 1 + is_block : p->end;
        } else if (ascii_is_space(*p->at)) {
            p->at++;
        } else {
            return *p->at;
        }
    }
}

static size_t iql_word_size(struct iql_parser *p)
{
    size_t size = 0;

    if (ascii_is_digit(iql_peek(p))) return 0;
    while (ascii_is_alnum(p->at[size]) || p->at[size] == '_') size++;
    return size;
}

/* A keyword or a symbol. */
static bool iql_accept(struct iql_parser *p, const char *token)
{
    const size_t word = iql_word_size(p), size = strlen(token);

    if ((word && word != size) || ascii_ncasecmp(p->at, token, size) != 0) return false;
    p->at += size;
    return true;
}

static void iql_expected(struct iql_parser *p, const char *what)
{
    const size_t size = iql_word_size(p);

    if (p->at == p->end)
        iql_fail(p, SDB_INVALID, "found EOF, expected %s", what);
    else
        iql_fail(p, SDB_INVALID, "found %.*s, expected %s", size && size < 40 ? (int)size : 1,
                 p->at, what);
}

static void iql_expect(struct iql_parser *p, const char *token)
{
    if (!iql_accept(p, token)) iql_expected(p, token);
}

static void iql_refuse(struct iql_parser *p, const char *token, const char *what)
{
    if (iql_accept(p, token)) iql_fail(p, SDB_INVALID, "%s is not supported", what);
}

static const char *iql_keep(struct iql_parser *p, const char *text, size_t size)
{
    const char *copy = sdb__string_keep(p->arena, text, size);

    if (!copy) iql_fail(p, SDB_NOMEM, "out of memory");
    return copy ? copy : "";
}

/* A string, a quoted name, or a regular expression, in which only a slash is escaped. */
static const char *iql_quoted(struct iql_parser *p)
{
    const char quote = *p->at, *from = p->at + 1, *end = from;
    char *text, *to;

    while (*end && *end != quote) end += *end == '\\' && end[1] ? 2 : 1;
    text = to = *end ? sdb__arena_alloc(p->arena, (size_t)(end - from) + 1) : NULL;
    if (!text) {
        iql_fail(p, *end ? SDB_NOMEM : SDB_INVALID, *end ? "out of memory" : "unterminated quote");
        return "";
    }
    for (p->at = end + 1; from < end; from++) {
        if (*from != '\\') {
            *to++ = *from;
        } else if (quote == '/') {
            if (*++from != '/') *to++ = '\\';
            *to++ = *from;
        } else {
            if (!strchr("n\\\"'", *++from)) iql_fail(p, SDB_INVALID, "bad escape \\%c", *from);
            *to++ = (char)(*from == 'n' ? '\n' : *from);
        }
    }
    *to = '\0';
    return text;
}

static const char *iql_name(struct iql_parser *p)
{
    static const char *const reserved[] = {"FROM", "WHERE", "GROUP", "SELECT", "AND", "OR", "AS",
                                           "ORDER", "LIMIT", "INTO", "BY"};
    const char *start = p->at;
    size_t size;

    if (iql_peek(p) == '"') return iql_quoted(p);
    for (size_t i = 0; i < sizeof reserved / sizeof *reserved; i++)
        if (iql_accept(p, reserved[i])) {
            p->at = start;
            iql_expected(p, "identifier");
        }
    size = iql_word_size(p);
    if (!size) iql_expected(p, "identifier");
    p->at += size;
    return iql_keep(p, p->at - size, size);
}

/* Returns 0 if no unit of a duration follows. */
static int64_t iql_unit(struct iql_parser *p)
{
    static const struct {
        const char *name;
        int64_t ns;
    } units[] = {{"ns", 1}, {"ms", 1000000}, {"u", 1000}, {"\xc2\xb5", 1000}, {"s", TIME_SECOND},
                 {"m", 60 * TIME_SECOND}, {"h", 3600 * TIME_SECOND}, {"d", TIME_DAY},
                 {"w", 7 * TIME_DAY}};

    for (size_t i = 0; i < sizeof units / sizeof *units; i++)
        if (strncmp(p->at, units[i].name, strlen(units[i].name)) == 0) {
            p->at += strlen(units[i].name);
            return units[i].ns;
        }
    return 0;
}

static struct iql_value iql_numeral(const void *text, size_t size)
{
    struct value v;

    if (sdb__numeral_read(text, size, &v) != NUMERAL_WHOLE)
        return (struct iql_value){.type = IQL_NULL};
    return v.type == VALUE_INT ? (struct iql_value){IQL_INTEGER, .integer = v.i}
                               : (struct iql_value){IQL_FLOAT, .real = v.r};
}

/* A number, or a duration such as 1h30m, with an optional minus sign. */
static struct iql_value iql_number(struct iql_parser *p, bool needs_unit)
{
    struct iql_value total = {IQL_INTEGER, .integer = 0};
    const int64_t sign = iql_accept(p, "-") ? -1 : 1;

    (void)iql_peek(p);
    do {
        const size_t size = strspn(p->at, "0123456789.");
        struct iql_value v = iql_numeral(p->at, size);
        int64_t unit;

        p->at += size;
        unit = iql_unit(p);
        if (!unit && !needs_unit && v.type != IQL_NULL && !ascii_is_alpha(*p->at)) {
            if (v.type == IQL_FLOAT) v.real *= (double)sign;
            if (v.type == IQL_INTEGER) v.integer *= sign;
            return v;
        }
        if (!unit || v.type != IQL_INTEGER || ascii_is_alpha(*p->at) ||
            __builtin_mul_overflow(v.integer, sign * unit, &v.integer) ||
            __builtin_add_overflow(total.integer, v.integer, &total.integer))
            iql_fail(p, SDB_INVALID, "invalid %s", needs_unit || unit ? "duration" : "number");
        needs_unit = true;
    } while (ascii_is_digit(*p->at));
    return total;
}

static struct iql_value iql_parameter(struct iql_parser *p)
{
    const char *name = iql_name(p);
    struct json_steps steps = {0};
    const bool is_object = p->parameters.size &&
                           sdb__json_whole(p->parameters.data, p->parameters.size, &steps.of) &&
                           *steps.of.from == '{';

    while (is_object && sdb__json_next(&steps)) {
        const size_t size = (size_t)(steps.value.to - steps.value.from);
        const char first = (char)*steps.value.from;
        uint8_t *text;

        if (!sdb__json_is_key(steps.key, name, strlen(name)) || strchr("[{n", first)) continue;
        if (first == 't' || first == 'f')
            return (struct iql_value){IQL_BOOLEAN, .integer = first == 't'};
        if (first != '"') return iql_numeral(steps.value.from, size);
        text = sdb__arena_alloc(p->arena, size);
        if (!text) iql_fail(p, SDB_NOMEM, "out of memory");
        if (text)
            return (struct iql_value){IQL_STRING,
                                      .text = {text, sdb__json_unescape(steps.value, text)}};
    }
    iql_fail(p, SDB_INVALID, "missing parameter: %.60s must be a string, number or boolean", name);
    return (struct iql_value){.type = IQL_NULL};
}

/* ---- expressions -------------------------------------------------------------------------- */

static struct iql_expr *iql_expression(struct iql_parser *p, unsigned above);

static void iql_call(struct iql_parser *p, struct iql_expr *x)
{
    unsigned function = 0;

    while (function < IQL_FUNCTION_COUNT &&
           ascii_casecmp(x->name, sdb__influxql_functions[function]) != 0)
        function++;
    x->kind = ascii_casecmp(x->name, "now") == 0 ? IQL_NOW : IQL_CALL;
    if (x->kind == IQL_CALL && function == IQL_FUNCTION_COUNT) {
        iql_fail(p, SDB_INVALID, "function %.40s() is not supported", x->name);
    } else if (x->kind == IQL_CALL) {
        struct iql_expr *argument = iql_expression(p, 0);

        x->function = (enum iql_function)function;
        x->left = argument;
        if (argument->kind < IQL_NAME || argument->kind > IQL_REGEX)
            iql_fail(p, SDB_INVALID, "expected field argument in %s()",
                     sdb__influxql_functions[function]);
    }
    iql_expect(p, ")");
}

static struct iql_expr *iql_operand(struct iql_parser *p)
{
    const char first = iql_peek(p);
    struct iql_expr *x;

    if (iql_accept(p, "(")) {
        iql_refuse(p, "SELECT", "a subquery");
        x = iql_expression(p, 0);
        iql_expect(p, ")");
        return x;
    }
    iql_refuse(p, "DISTINCT", "DISTINCT");
    x = iql_node(p, first == '/' ? IQL_REGEX : IQL_LITERAL);
    if (p->status != SDB_OK) return x;
    if (first == '/' || first == '\'') {
        x->name = iql_quoted(p);
        x->value = (struct iql_value){IQL_STRING, .text = {x->name, strlen(x->name)}};
    } else if (ascii_is_digit(first) || first == '.' || first == '-') {
        x->value = iql_number(p, false);
    } else if (iql_accept(p, "$")) {
        x->value = iql_parameter(p);
    } else if (iql_accept(p, "true") || iql_accept(p, "false")) {
        x->value = (struct iql_value){IQL_BOOLEAN, .integer = ascii_to_lower(first) == 't'};
    } else {
        x->kind = iql_accept(p, "*") ? IQL_WILDCARD : IQL_NAME;
        if (x->kind == IQL_NAME) x->name = iql_name(p);
        if (x->kind == IQL_NAME && iql_accept(p, "(")) iql_call(p, x);
        if (!iql_accept(p, "::")) return x;
        x->cast = iql_accept(p, "tag") ? IQL_TAG : IQL_FIELD;
        if (x->cast == IQL_FIELD && !iql_accept(p, "field"))
            iql_fail(p, SDB_INVALID, "a cast other than ::tag and ::field is not supported");
    }
    return x;
}

static struct iql_expr *iql_expression(struct iql_parser *p, unsigned above)
{
    static const struct {
        const char *token;
        enum iql_kind kind;
        unsigned precedence;
    } operators[] = {{"OR", IQL_OR, 1}, {"AND", IQL_AND, 2}, {"=~", IQL_MATCH, 3},
                     {"!~", IQL_NO_MATCH, 3}, {"=", IQL_EQ, 3}, {"!=", IQL_NE, 3},
                     {"<>", IQL_NE, 3}, {"<=", IQL_LE, 3}, {"<", IQL_LT, 3}, {">=", IQL_GE, 3},
                     {">", IQL_GT, 3}, {"+", IQL_ADD, 4}, {"-", IQL_SUBTRACT, 4},
                     {"*", IQL_MULTIPLY, 5}, {"/", IQL_DIVIDE, 5}, {"%", IQL_MODULO, 5}};
    struct iql_expr *x = &p->nothing;

    if (++p->depth <= INFLUXQL_DEPTH_MAX) x = iql_operand(p);
    for (size_t i = 0; i < sizeof operators / sizeof *operators && p->status == SDB_OK;) {
        struct iql_expr *both;

        if (p->depth > INFLUXQL_DEPTH_MAX || x->depth > INFLUXQL_DEPTH_MAX)
            iql_fail(p, SDB_LIMIT, "an expression can be at most %d deep", INFLUXQL_DEPTH_MAX);
        if (operators[i].precedence <= above || !iql_accept(p, operators[i].token)) {
            i++;
            continue;
        }
        both = iql_node(p, operators[i].kind);
        both->right = iql_expression(p, operators[i].precedence);
        both->left = x;
        if (p->status != SDB_OK) break;
        both->depth = 1 + (x->depth > both->right->depth ? x->depth : both->right->depth);
        if ((both->kind == IQL_MATCH || both->kind == IQL_NO_MATCH) !=
            (both->right->kind == IQL_REGEX))
            iql_fail(p, SDB_INVALID, "=~ and !~, and only they, take a regular expression");
        x = both;
        i = 0;
    }
    if (iql_peek(p) && strchr("&|^", *p->at))
        iql_fail(p, SDB_INVALID, "the bitwise operator %c is not supported", *p->at);
    p->depth--;
    return x;
}

/* ---- clauses ------------------------------------------------------------------------------ */

/* [[database.][policy].]measurement */
static struct iql_expr *iql_source(struct iql_parser *p)
{
    struct iql_expr *x = iql_node(p, IQL_NAME);
    const char *parts[3] = {"", "", ""};
    unsigned count = 0;

    iql_refuse(p, "(", "a subquery");
    do {
        x->kind = iql_peek(p) == '/' ? IQL_REGEX : IQL_NAME;
        if (count != 1 || *p->at != '.')
            parts[count] = x->kind == IQL_REGEX ? iql_quoted(p) : iql_name(p);
    } while (++count < 3 && x->kind == IQL_NAME && iql_accept(p, "."));
    x->name = parts[count - 1];
    if (count == 3) x->database = parts[0];
    if (count > 1 && *parts[count - 2]) x->alias = parts[count - 2];
    return x;
}

static void iql_from(struct iql_parser *p, struct iql_statement *s)
{
    struct iql_expr **last = &s->sources;

    do {
        *last = iql_source(p);
        last = &(*last)->next;
    } while (iql_accept(p, ","));
}

static void iql_group_by(struct iql_parser *p, struct iql_statement *s)
{
    struct iql_expr **last = &s->groups;

    iql_expect(p, "BY");
    do {
        if (!iql_accept(p, "time")) {
            *last = iql_operand(p);
            if ((*last)->kind < IQL_NAME || (*last)->kind > IQL_REGEX)
                iql_fail(p, SDB_INVALID, "only time and tag dimensions allowed");
            last = &(*last)->next;
            continue;
        }
        iql_expect(p, "(");
        s->interval = iql_number(p, true).integer;
        if (iql_accept(p, ",")) s->shift = iql_number(p, true).integer;
        if (s->interval <= 0 || s->interval > TIME_WIDTH_MAX)
            iql_fail(p, SDB_INVALID, "the interval must be positive, and at most 20 years");
        iql_expect(p, ")");
    } while (iql_accept(p, ","));
}

static int64_t iql_count(struct iql_parser *p)
{
    const struct iql_value v = iql_number(p, false);

    if (v.type == IQL_INTEGER && v.integer >= 0) return v.integer;
    iql_fail(p, SDB_INVALID, "LIMIT and OFFSET take an integer of at least 0");
    return 0;
}

static void iql_select(struct iql_parser *p, struct iql_statement *s)
{
    struct iql_expr **last = &s->fields;

    do {
        *last = iql_expression(p, 0);
        if (iql_accept(p, "AS")) (*last)->alias = iql_name(p);
        last = &(*last)->next;
    } while (iql_accept(p, ","));
    iql_refuse(p, "INTO", "SELECT INTO");
    iql_expect(p, "FROM");
    iql_from(p, s);
    if (iql_accept(p, "WHERE")) s->where = iql_expression(p, 0);
    if (iql_accept(p, "GROUP")) iql_group_by(p, s);
    if (iql_accept(p, "fill")) {
        iql_expect(p, "(");
        iql_refuse(p, "linear", "fill(linear)");
        s->fill = iql_accept(p, "null")       ? IQL_FILL_NULL
                  : iql_accept(p, "none")     ? IQL_FILL_NONE
                  : iql_accept(p, "previous") ? IQL_FILL_PREVIOUS : IQL_FILL_NUMBER;
        if (s->fill == IQL_FILL_NUMBER) s->fill_value = iql_number(p, false);
        iql_expect(p, ")");
    }
    if (iql_accept(p, "ORDER")) {
        iql_expect(p, "BY");
        if (ascii_casecmp(iql_name(p), "time") != 0)
            iql_fail(p, SDB_INVALID, "only ORDER BY time supported at this time");
        s->is_descending = !iql_accept(p, "ASC") && iql_accept(p, "DESC");
    }
}

static void iql_with(struct iql_parser *p, struct iql_statement *s)
{
    const bool is_key = s->command == IQL_SHOW_TAG_VALUES;
    struct iql_expr **last = is_key ? &s->fields : &s->sources;
    bool is_list;

    iql_expect(p, is_key ? "KEY" : "MEASUREMENT");
    iql_refuse(p, "!", "WITH KEY != or !~");
    is_list = is_key && iql_accept(p, "IN");
    if (!iql_accept(p, "=~")) iql_expect(p, is_list ? "(" : "=");
    do {
        *last = iql_source(p);
        last = &(*last)->next;
    } while (is_list && iql_accept(p, ","));
    if (is_list) iql_expect(p, ")");
}

static void iql_unsupported(struct iql_parser *p, const char *verb)
{
    const size_t size = iql_word_size(p);

    iql_fail(p, SDB_INVALID, "%s%.*s is not supported", verb, size < 40 ? (int)size : 40, p->at);
}

static void iql_show(struct iql_parser *p, struct iql_statement *s)
{
    if (iql_accept(p, "TAG"))
        s->command = iql_accept(p, "VALUES") ? IQL_SHOW_TAG_VALUES : IQL_SHOW_TAG_KEYS;
    else
        s->command = iql_accept(p, "DATABASES")      ? IQL_SHOW_DATABASES
                     : iql_accept(p, "MEASUREMENTS") ? IQL_SHOW_MEASUREMENTS
                     : iql_accept(p, "FIELD")        ? IQL_SHOW_FIELD_KEYS
                     : iql_accept(p, "SERIES")       ? IQL_SHOW_SERIES : IQL_SELECT;
    if (s->command == IQL_SELECT) iql_unsupported(p, "SHOW ");
    if (s->command == IQL_SHOW_TAG_KEYS || s->command == IQL_SHOW_FIELD_KEYS) iql_expect(p, "KEYS");
    iql_refuse(p, "CARDINALITY", "SHOW CARDINALITY");
    iql_refuse(p, "EXACT", "SHOW EXACT CARDINALITY");
    if (iql_accept(p, "ON")) s->database = iql_name(p);
    if (iql_accept(p, "FROM")) iql_from(p, s);
    if (s->command == IQL_SHOW_TAG_VALUES) iql_expect(p, "WITH");
    if (s->command == IQL_SHOW_TAG_VALUES ||
        (s->command == IQL_SHOW_MEASUREMENTS && iql_accept(p, "WITH")))
        iql_with(p, s);
    if (s->command < IQL_SHOW_TAG_VALUES) iql_refuse(p, "WHERE", "WHERE in this SHOW statement");
    if (iql_accept(p, "WHERE")) s->where = iql_expression(p, 0);
}

static void iql_change(struct iql_parser *p, struct iql_statement *s)
{
    const bool creates = iql_accept(p, "CREATE");

    if (!creates && iql_accept(p, "DELETE")) {
        s->command = IQL_DELETE;
        iql_expect(p, "FROM");
        iql_from(p, s);
        if (iql_accept(p, "WHERE")) s->where = iql_expression(p, 0);
    } else if (!creates && !iql_accept(p, "DROP")) {
        if (iql_word_size(p)) iql_unsupported(p, "");
        iql_expected(p, "SELECT, SHOW, CREATE, DROP or DELETE");
    } else if (iql_accept(p, "DATABASE")) {
        s->command = creates ? IQL_CREATE_DATABASE : IQL_DROP_DATABASE;
        s->database = iql_name(p);
        iql_refuse(p, "WITH", "a RETENTION policy in CREATE DATABASE WITH");
    } else if (!creates && iql_accept(p, "MEASUREMENT")) {
        s->command = IQL_DROP_MEASUREMENT;
        s->sources = iql_node(p, IQL_NAME);
        s->sources->name = iql_name(p);
    } else {
        iql_unsupported(p, creates ? "CREATE " : "DROP ");
    }
}

static void iql_statement(struct iql_parser *p, struct iql_statement *s)
{
    if (iql_accept(p, "SELECT")) {
        iql_select(p, s);
    } else if (iql_accept(p, "SHOW")) {
        iql_show(p, s);
    } else {
        iql_change(p, s);
        return;
    }
    if (iql_accept(p, "LIMIT")) s->limit = iql_count(p);
    if (iql_accept(p, "OFFSET")) s->offset = iql_count(p);
    iql_refuse(p, "SLIMIT", "SLIMIT");
    iql_refuse(p, "SOFFSET", "SOFFSET");
    iql_refuse(p, "tz", "tz()");
}

sdb_status sdb__influxql_parse(const char *text, sdb_slice parameters, struct arena *arena,
                               struct iql_statement **out)
{
    struct iql_parser p = {.start = text, text, text + strlen(text), parameters, arena};

    for (*out = NULL; iql_peek(&p);) {
        if (iql_accept(&p, ";")) continue;
        (void)iql_node(&p, IQL_LITERAL); /* a statement counts as a term */
        *out = sdb__arena_alloc(arena, sizeof **out);
        if (!*out) return SDB_NOMEM;
        **out = (struct iql_statement){.command = IQL_SELECT};
        iql_statement(&p, *out);
        out = &(*out)->next;
        if (iql_peek(&p)) iql_expect(&p, ";");
    }
    return p.status;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* parse.c: what the grammar's rules build. */
#include "sql-lite-frontend/parse/parse.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/sync/stack.h"
#include "engine/text/hex.h"
#include "sql-lite-frontend/parse/dialect.h"

/* ---- mistakes ----------------------------------------------------------------------------- */

sdb_status sdb__parse_point(const char *text, size_t size, uint32_t at, sdb_status status,
                            const char *what)
{
    unsigned line = 1, column = 1;

    for (uint32_t i = 0; i < at && i < size; i++) {
        bool is_end = text[i] == '\n';

        line += is_end;
        if (is_end)
            column = 1;
        else
            column += (text[i] & 0xc0) != 0x80; /* of a character, its first byte */
    }
    return FAIL(status, "line %u, column %u: %s", line, column, what);
}

void sdb__parse_fail(struct parse *p, sdb_status status, uint32_t at, const char *format, ...)
{
    char what[400];
    va_list list;

    if (p->status != SDB_OK) return;
    va_start(list, format);
    (void)vsnprintf(what, sizeof what, format, list);
    va_end(list);
    p->wrong_at = at;
    p->status = sdb__parse_point(p->text, (size_t)(p->end - p->text), at, status, what);
}

void sdb__parse_count(struct parse *p, sdb_limit which, uint32_t count, uint32_t at)
{
    if (count > p->peaks[which].count) p->peaks[which] = (struct peak){count, at};
    if (p->limits && count > p->limits[which]) sdb__limit_fail_at(p, which, p->limits[which], at);
}

/* ---- pieces ------------------------------------------------------------------------------- */

void *sdb__parse_alloc(struct parse *p, size_t size)
{
    void *memory = p->status == SDB_OK ? sdb__arena_alloc(p->arena, size) : NULL;

    if (memory) return memset(memory, 0, size);
    if (p->status == SDB_OK) p->status = SDB_NOMEM;
    if (p->escape) longjmp(*p->escape, 1);
    assert(size <= sizeof p->spare);
    return memset(p->spare, 0, sizeof p->spare);
}

void *sdb__parse_array(struct parse *p, size_t count, size_t size)
{
    void *memory = p->status == SDB_OK ? sdb__arena_alloc(p->arena, count * size + 1) : NULL;

    if (memory) return memset(memory, 0, count * size + 1);
    if (p->status == SDB_OK) p->status = SDB_NOMEM;
    return NULL;
}

static bool is_quoted(struct token token)
{
    return token.size > 1 && (token.text[0] == '"' || token.text[0] == '\'' ||
                              token.text[0] == '`' || token.text[0] == '[');
}

const char *sdb__parse_name(struct parse *p, struct token token)
{
    char *name;

    if (!token.size) return NULL;
    name = p->status == SDB_OK ? sdb__arena_alloc(p->arena, token.size + 1) : NULL;
    if (!name && p->status == SDB_OK) p->status = SDB_NOMEM;
    if (!name) return "";
    name[token.size] = '\0';
    if (!is_quoted(token)) return memcpy(name, token.text, token.size);
    (void)sdb__token_unquote(token, name);
    return name;
}

const char *sdb__parse_type(struct parse *p, struct token token)
{
    char *type = sdb__parse_array(p, token.size, 1);
    size_t size = 0;

    if (!type) return "";
    if (is_quoted(token) && !memchr(token.text + 1, token.text[0], token.size - 2))
        return sdb__parse_name(p, token);
    for (uint32_t i = 0; i < token.size; i++) {
        bool blank = token.text[i] == ' ' || (token.text[i] >= '\t' && token.text[i] <= '\r');

        if (!blank || (size && type[size - 1] != ' ')) type[size++] = blank ? ' ' : token.text[i];
    }
    type[size] = '\0';
    if (size >= 16 && sdb__name_compare(type + size - 16, "generated always") == 0)
        type[size > 16 ? size - 17 : 0] = '\0'; /* which stands before AS (…) */
    return type;
}

struct token sdb__parse_span(struct token from, struct token to)
{
    return (struct token){from.text, (uint32_t)(to.text - from.text) + to.size};
}

/* ---- expressions -------------------------------------------------------------------------- */

static struct expr *new_expr(struct parse *p, enum expr_kind kind, struct token at)
{
    struct expr *x = sdb__parse_alloc(p, sizeof *x);

    x->kind = (uint8_t)kind;
    x->is_standard = p->is_standard && p->escape;
    x->at = at.text ? (uint32_t)(at.text - p->text) : 0;
    return x;
}

/* Has `x` know how deep the tree below it is. */
static void put_over(struct parse *p, struct expr *x, const struct expr *child)
{
    if (!child || child->depth < x->depth) return;
    x->depth = (uint16_t)(child->depth + 1);
    if (p->escape) sdb__parse_count(p, SDB_LIMIT_EXPR_DEPTH, x->depth, x->at); /* as written */
    if (x->depth > DEPTH_MOST)
        sdb__parse_fail(p, SDB_LIMIT, x->at, "Expression tree is too large (maximum depth %d)",
                        DEPTH_MOST);
    if (x->depth * (uint32_t)STACK_PER_STEP <= p->stack_bytes) return;
    p->stack_bytes = x->depth * (uint32_t)STACK_PER_STEP;
    if (p->status == SDB_OK) p->status = stack_check(p->stack_bytes, STACK_FOR_VALUES);
}

struct expr *sdb__parse_unary(struct parse *p, enum expr_op op, struct token at, struct expr *x)
{
    struct expr *y;

    if (op == OP_NEGATE && x->kind == EXPR_VALUE && x->value.type == VALUE_REAL &&
        sdb__token_is_two_to_the_63(p->text + x->at, p->end)) {
        x->value = value_int(INT64_MIN);
        return x;
    }
    y = new_expr(p, EXPR_UNARY, at);
    y->op = (uint8_t)op;
    y->left = x;
    put_over(p, y, x);
    return y;
}

struct expr *sdb__parse_binary(struct parse *p, enum expr_op op, struct expr *x, struct expr *y)
{
    struct expr *z = new_expr(p, EXPR_BINARY, (struct token){p->text + x->at, 0});

    z->op = (uint8_t)op;
    z->left = x;
    z->right = y;
    put_over(p, z, x);
    put_over(p, z, y);
    return z;
}

struct expr *sdb__parse_not(struct parse *p, bool negated, struct expr *x)
{
    return negated ? sdb__parse_unary(p, OP_NOT, (struct token){p->text + x->at, 0}, x) : x;
}

/* X'0aff' */
static void read_blob(struct parse *p, struct expr *x, struct token token)
{
    size_t size = (token.size - 3) / 2;
    char *data = sdb__parse_array(p, size, 1);
    bool is_hex = true;

    for (size_t i = 0; i < 2 * size; i++)
        if (!strchr("0123456789abcdefABCDEF", token.text[2 + i])) is_hex = false;
    if (!is_hex || token.size % 2 == 0)
        sdb__parse_fail(p, SDB_INVALID, x->at, "unrecognized token: \"%.*s\"", token_shown(token),
                        token.text);
    if (!data || p->status != SDB_OK) return;
    hex_decode(token.text + 2, 2 * size, data);
    x->value = value_blob(data, size);
}

static void read_hex(struct parse *p, struct expr *x, struct token token)
{
    uint64_t sum = 0;

    for (uint32_t i = 2; i < token.size; i++) {
        if (sum >> 60)
            sdb__parse_fail(p, SDB_INVALID, x->at, "hex literal too big: %.*s", token_shown(token),
                            token.text);
        sum = sum << 4 | (unsigned)ascii_hex_value(token.text[i]);
    }
    x->value = value_int((int64_t)sum);
}

/* A number without what parts its digits. */
static struct token without_parting(struct parse *p, struct token token)
{
    char *text = sdb__parse_array(p, token.size, 1);
    uint32_t size = 0;

    for (uint32_t i = 0; text && i < token.size; i++)
        if (token.text[i] != '_') text[size++] = token.text[i];
    return text ? (struct token){text, size} : token;
}

struct expr *sdb__parse_literal(struct parse *p, struct token token)
{
    struct expr *x = new_expr(p, EXPR_VALUE, token);
    char first = token.text[0];
    char *text;

    if (first <= '9' && first != '\'' && memchr(token.text, '_', token.size))
        token = without_parting(p, token);
    if (first == '\'') {
        text = sdb__parse_array(p, token.size, 1);
        if (text) x->value = value_text(text, sdb__token_unquote(token, text));
    } else if ((first | 0x20) == 'x') {
        read_blob(p, x, token);
    } else if (token.size > 2 && (token.text[1] | 0x20) == 'x') {
        read_hex(p, x, token);
    } else if ((first | 0x20) != 'n') {
        (void)sdb__numeral_read(token.text, token.size, &x->value);
        text = x->value.type == VALUE_REAL ? sdb__parse_array(p, token.size + 1, 1) : NULL;
        if (text) x->spelling = memcpy(text, token.text, token.size);
    }
    if (value_is_bytes(&x->value)) sdb__parse_count(p, SDB_LIMIT_VALUE_BYTES, x->value.size, x->at);
    return x;
}

/* The number of a parameter with a name. */
static int number_of(struct parse *p, struct token token)
{
    const char *name = sdb__parse_name(p, token);
    struct param_name *known;

    for (known = p->names; known; known = known->next)
        if (strcmp(known->name, name) == 0) return known->number;
    known = sdb__parse_alloc(p, sizeof *known);
    *known = (struct param_name){p->names, name, p->params + 1};
    if (p->status == SDB_OK) p->names = known;
    return known->number;
}

struct expr *sdb__parse_param(struct parse *p, struct token token)
{
    struct expr *x = new_expr(p, EXPR_PARAM, token);
    struct value number;

    x->column = p->params + 1;
    if (token.text[0] != '?' && !(p->is_standard && sdb__dialect_numbers_param(token))) {
        x->column = number_of(p, token);
    } else if (token.size > 1) {
        (void)sdb__numeral_read(token.text + 1, token.size - 1, &number);
        x->column = number.type == VALUE_INT && number.i <= PARAM_MOST ? (int)number.i : 0;
    }
    if (x->column > PARAM_MOST) /* programs match this text to split a batch */
        sdb__limit_fail_at(p, SDB_LIMIT_PARAM_NUMBER, PARAM_MOST, x->at);
    if (x->column < 1)
        sdb__parse_fail(p, SDB_LIMIT, x->at, "variable number must be between ?1 and ?%d",
                        PARAM_MOST);
    if (x->column > p->params) p->params = x->column;
    sdb__parse_count(p, SDB_LIMIT_PARAM_NUMBER, (uint32_t)x->column, x->at);
    return x;
}

struct expr *sdb__parse_column(struct parse *p, struct token schema, struct token table,
                               struct token name)
{
    struct token first = table.size ? table : name;
    struct expr *x = new_expr(p, EXPR_NAME, first);

    x->schema = sdb__parse_name(p, schema);
    x->table = sdb__parse_name(p, table);
    x->name = sdb__parse_name(p, name);
    x->quoted = name.size && name.text[0] == '"' && !table.size && !x->is_standard;
    return x;
}

struct expr *sdb__parse_star(struct parse *p, struct token table, struct token star)
{
    struct expr *x = sdb__parse_column(p, (struct token){0}, table, star);

    x->star = true;
    return x;
}

struct expr *sdb__parse_list(struct parse *p, enum expr_kind kind, struct token at,
                             struct expr *left, struct items list)
{
    struct expr *x = new_expr(p, kind, at);

    if (left && kind == EXPR_IN) x->at = left->at;
    x->left = left;
    x->list = list;
    put_over(p, x, left);
    for (const struct item *i = list.first; i; i = i->next) put_over(p, x, i->expr);
    return x;
}

struct expr *sdb__parse_call(struct parse *p, struct token name, struct items list)
{
    struct expr *x = sdb__parse_list(p, EXPR_CALL, name, NULL, list);

    x->name = sdb__parse_name(p, name);
    return x;
}

struct expr *sdb__parse_select(struct parse *p, enum expr_kind kind, struct token at,
                               struct expr *left, struct select *select)
{
    struct expr *x = sdb__parse_list(p, kind, at, left, (struct items){0});

    x->select = select;
    return x;
}

struct expr *sdb__parse_in(struct parse *p, struct token at, struct expr *x, struct items list)
{
    if (list.count == 1 && list.first->expr->kind == EXPR_SELECT)
        return sdb__parse_select(p, EXPR_IN, at, x, list.first->expr->select);
    return sdb__parse_list(p, EXPR_IN, at, x, list);
}

struct with *sdb__parse_with(struct parse *p, struct with *list, struct with *with)
{
    for (const struct with *w = list; w; w = w->next)
        if (sdb__name_compare(w->name, with->name) == 0)
            sdb__parse_fail(p, SDB_INVALID, with->at, "duplicate WITH table name: %s", with->name);
    with->next = list;
    return with;
}

struct expr *sdb__parse_between(struct parse *p, struct expr *x, struct expr *low,
                                struct expr *high)
{
    return sdb__parse_binary(p, OP_AND, sdb__parse_binary(p, OP_GE, x, low),
                             sdb__parse_binary(p, OP_LE, x, high));
}

struct expr *sdb__parse_like(struct parse *p, struct word word, struct expr *x,
                             struct expr *pattern, struct expr *escape)
{
    struct items list = {0};

    list = sdb__parse_add(p, list, pattern, (struct token){0});
    list = sdb__parse_add(p, list, x, (struct token){0});
    if (escape) list = sdb__parse_add(p, list, escape, (struct token){0});
    return sdb__parse_not(p, word.negated, sdb__parse_call(p, word.token, list));
}

struct expr *sdb__parse_cast(struct parse *p, struct token at, struct expr *x, struct token type)
{
    struct expr *y = new_expr(p, EXPR_CAST, at);

    y->left = x;
    y->name = type.size ? sdb__parse_type(p, type) : "NUMERIC";
    y->affinity = (uint8_t)sdb__affinity_of(y->name);
    if (y->is_standard) y->op = OP_CAST;
    put_over(p, y, x);
    return y;
}

struct expr *sdb__parse_collate(struct parse *p, struct expr *x, struct token name)
{
    struct expr *y = new_expr(p, EXPR_COLLATE, (struct token){p->text + x->at, 0});
    enum ordered_text how = ORDERED_BYTES;

    y->name = sdb__parse_name(p, name);
    if (y->name && strlen(y->name) > COLLATION_MOST)
        sdb__parse_fail(p, SDB_LIMIT, (uint32_t)(name.text - p->text),
                        "collation name exceeds the limit of %d bytes", COLLATION_MOST);
    y->left = x;
    y->collation = y->name && sdb__collation_of(y->name, &how) ? (uint8_t)how : COLLATION_OWN;
    put_over(p, y, x);
    return y;
}

/* ---- windows ------------------------------------------------------------------------------ */

struct window *sdb__parse_window(struct parse *p, struct token at)
{
    struct window *w = sdb__parse_alloc(p, sizeof *w);

    w->to.kind = BOUND_CURRENT;
    w->at = (uint32_t)(at.text - p->text);
    return w;
}

struct window *sdb__parse_frame(struct parse *p, int unit, struct bound from, struct bound to,
                                int exclude)
{
    struct window *w = sdb__parse_window(p, p->last);

    w->has_frame = true;
    w->unit = (uint8_t)unit;
    w->exclude = (uint8_t)exclude;
    w->from = from;
    w->to = to;
    if (from.kind > to.kind || from.kind == BOUND_LAST || to.kind == BOUND_FIRST)
        sdb__parse_fail(p, SDB_INVALID, w->at, "unsupported frame specification");
    return w;
}

/* ---- lists and sources -------------------------------------------------------------------- */

struct items sdb__parse_add(struct parse *p, struct items list, struct expr *x,
                            struct token name)
{
    struct item *item = sdb__parse_alloc(p, sizeof *item);

    item->expr = x;
    item->name = sdb__parse_name(p, name);
    if (name.size) item->at = (uint32_t)(name.text - p->text);
    return sdb__parse_append(list, (struct items){item, item, 1});
}

struct items sdb__parse_append(struct items list, struct items more)
{
    if (!list.first) return more;
    list.last->next = more.first;
    list.last = more.last;
    list.count += more.count;
    return list;
}

struct expr *sdb__parse_pick(struct parse *p, const struct expr *select, unsigned column,
                             unsigned among)
{
    struct expr *x = sdb__parse_alloc(p, sizeof *x);

    *x = *select;
    x->column = (int)column;
    x->among = (uint16_t)(among < UINT16_MAX ? among : UINT16_MAX);
    return x;
}

struct items sdb__parse_set_row(struct parse *p, struct items names, struct expr *x)
{
    struct item *value = x->kind == EXPR_ROW ? x->list.first : NULL;
    unsigned column = 0;

    if (names.count == 1 && x->kind != EXPR_ROW) {
        names.first->expr = x;
        return names;
    }
    if (x->kind != EXPR_SELECT && (x->kind != EXPR_ROW || x->list.count != names.count))
        sdb__parse_fail(p, SDB_INVALID, x->at, "%u columns assigned %u values", names.count,
                        x->kind == EXPR_ROW ? x->list.count : 1);
    if (p->status != SDB_OK) return names;
    for (struct item *name = names.first; name; name = name->next) {
        name->expr = value ? value->expr : sdb__parse_pick(p, x, column++, names.count);
        value = value ? value->next : NULL;
    }
    return names;
}

void sdb__parse_named(struct parse *p, struct source *to, struct token schema, struct token name)
{
    to->schema = sdb__parse_name(p, schema);
    to->name = sdb__parse_name(p, name);
    to->at = name.size ? (uint32_t)(name.text - p->text) : 0;
    if (!p->databases[0]) p->databases[0] = to->schema;
    if (to->schema && sdb__name_compare(to->schema, p->databases[0]) != 0)
        p->databases[1] = to->schema;
}

struct source *sdb__parse_source(struct parse *p, struct token schema, struct token name,
                                 struct token alias)
{
    struct source *source = sdb__parse_alloc(p, sizeof *source);

    sdb__parse_named(p, source, schema, name);
    source->alias = sdb__parse_name(p, alias);
    return source;
}

void sdb__parse_indexed(struct parse *p, struct source *source, struct word word)
{
    if (word.token.size) source->indexed_by = sdb__parse_name(p, word.token);
    source->not_indexed = word.negated;
}

struct sources sdb__parse_join(struct parse *p, struct sources list, struct source *source,
                               int join)
{
    (void)p;
    source->join = (uint8_t)(join & (JOIN_CROSS | JOIN_FULL));
    source->match = (uint8_t)(join >> JOIN_MATCH_SHIFT);
    source->natural = join & JOIN_NATURAL;
    if (list.last)
        list.last->next = source;
    else
        list.first = source;
    list.last = source;
    list.count++;
    return list;
}

struct select *sdb__parse_all_of(struct parse *p, struct token at, struct sources sources)
{
    struct select *all = sdb__parse_alloc(p, sizeof *all);

    all->at = (uint32_t)(at.text - p->text);
    all->from = sources;
    all->result = sdb__parse_add(p, (struct items){0},
                                 sdb__parse_star(p, (struct token){0}, at), (struct token){0});
    return all;
}

int sdb__parse_join_kind(struct parse *p, struct token a, struct token b, struct token c)
{
    const struct token words[3] = {a, b, c}, last = c.size ? c : b.size ? b : a;
    int kind = 0;
    bool inner = false, outer = false;

    for (int i = 0; i < 3 && words[i].size; i++) {
        switch (words[i].text[0] | 0x20) {
        case 'n': kind |= JOIN_NATURAL; break;
        case 'l': kind |= JOIN_LEFT; break;
        case 'r': kind |= JOIN_RIGHT; break;
        case 'f': kind |= JOIN_FULL; break;
        case 'c': kind |= JOIN_CROSS; break;
        case 'i': inner = true; break;
        default: outer = true;
        }
    }
    if ((inner && (outer || kind & JOIN_FULL)) || (outer && !(kind & JOIN_FULL)) ||
        (kind & JOIN_CROSS && kind & JOIN_FULL))
        sdb__parse_fail(p, SDB_INVALID, (uint32_t)(a.text - p->text),
                        "unknown join type: %.*s", (int)(last.text + last.size - a.text), a.text);
    return kind;
}

/* ---- statements --------------------------------------------------------------------------- */

struct statement *sdb__parse_plain(struct parse *p, enum statement_kind kind, struct token name)
{
    struct statement *s = sdb__parse_alloc(p, sizeof *s);

    s->kind = (uint8_t)kind;
    s->name = sdb__parse_name(p, name);
    return s;
}

struct statement *sdb__parse_change(struct parse *p, enum statement_kind kind, struct with *with,
                                    struct source *table, struct token alias)
{
    struct statement *s = sdb__parse_plain(p, kind, (struct token){0});

    s->change = sdb__parse_alloc(p, sizeof *s->change);
    s->change->with = with;
    for (; with; with = with->next) with->has_late_readers = true;
    s->change->table = table;
    if (alias.size) table->alias = sdb__parse_name(p, alias);
    return s;
}

struct statement *sdb__parse_definition(struct parse *p, enum statement_kind kind,
                                        struct source *name, bool lenient)
{
    struct statement *s = sdb__parse_plain(p, kind, (struct token){0});

    s->definition = sdb__parse_alloc(p, sizeof *s->definition);
    s->definition->schema = name->schema;
    s->definition->name = name->name;
    s->definition->lenient = lenient;
    s->definition->is_standard = p->is_standard;
    s->definition->at = name->at;
    return s;
}

struct constraint *sdb__parse_constraint(struct parse *p, enum constraint_kind kind,
                                         struct token at, int conflict)
{
    struct constraint *c = sdb__parse_alloc(p, sizeof *c);

    c->kind = (uint8_t)kind;
    c->conflict = (uint8_t)conflict;
    c->at = (uint32_t)(at.text - p->text);
    c->name = p->constraint_name;
    p->constraint_name = NULL;
    return c;
}

struct expr *sdb__parse_word(struct expr *x)
{
    bool truth;

    if (x->kind != EXPR_NAME) return x;
    truth = sdb__name_compare(x->name, "true") == 0;
    x->kind = EXPR_VALUE;
    x->value = truth || sdb__name_compare(x->name, "false") == 0
                   ? value_int(truth) : value_text(x->name, strlen(x->name));
    if (x->is_standard && x->value.type == VALUE_INT) x->strict = strict_of(STRICT_BOOLEAN);
    return x;
}

struct constraint *sdb__parse_constraint_name(struct parse *p, struct token name)
{
    struct constraint *c = sdb__parse_constraint(p, CONSTRAINT_NULL, name, CONFLICT_DEFAULT);

    p->constraint_name = sdb__parse_name(p, name);
    return c;
}

struct constraints sdb__parse_constrain(struct constraints list, struct constraint *constraint)
{
    if (list.last)
        list.last->next = constraint;
    else
        list.first = constraint;
    list.last = constraint;
    return list;
}

struct statement *sdb__parse_step(struct parse *p, struct statement *steps, struct statement *step)
{
    struct statement *last = steps;
    uint32_t count = steps ? 2 : 1;

    if (step->change && step->change->returning.count)
        sdb__parse_fail(p, SDB_INVALID, step->change->table->at,
                        "cannot use RETURNING in a trigger");
    for (; last && last->next; last = last->next) count++;
    sdb__parse_count(p, SDB_LIMIT_TRIGGER_STEPS, count, (uint32_t)(p->last.text - p->text));
    if (!steps) return step;
    last->next = step;
    return steps;
}

struct expr *sdb__parse_raise(struct parse *p, struct token at, int how, struct expr *message)
{
    struct expr *kind = new_expr(p, EXPR_VALUE, at);
    struct items list = {0};

    kind->value = value_int(how);
    list = sdb__parse_add(p, list, kind, (struct token){0});
    if (message) list = sdb__parse_add(p, list, message, (struct token){0});
    return sdb__parse_call(p, at, list);
}

/* ---- the whole ---------------------------------------------------------------------------- */

sdb_status sdb__parse_statement(struct arena *arena, const char *text, size_t size,
                                struct parse *parse, size_t *out_size)
{
    return sdb__parse_within(arena, text, size, UINT32_MAX, false, parse, out_size);
}

sdb_status sdb__parse_within(struct arena *arena, const char *text, size_t size,
                             uint32_t most_bytes, bool is_standard, struct parse *parse,
                             size_t *out_size)
{
    if (size > UINT32_MAX / 2)
        return FAIL(SDB_LIMIT, "statement too long; the limit is 2 GiB, got %zu bytes", size);
    parse_init(parse, arena, text);
    parse->end = text + size;
    parse->most_bytes = most_bytes;
    parse->is_standard = sdb__dialect_is_standard(text, parse->end, is_standard);
    sdb__grammar_run(parse);
    TRY(parse->status);
    if (!parse->statement) {
        parse->statement = sdb__parse_plain(parse, STATEMENT_NONE, (struct token){0});
        TRY(parse->status);
    }
    *out_size = (size_t)(parse->at - text);
    sdb__parse_count(parse, SDB_LIMIT_SQL_BYTES, (uint32_t)*out_size, 0);
    return SDB_OK;
}

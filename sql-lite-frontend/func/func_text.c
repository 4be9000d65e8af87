/* SPDX-License-Identifier: Apache-2.0 */
/* func_text.c: functions of text. Characters are Unicode's; a byte that is no UTF-8 is one, too. */
#include <stdio.h>
#include <string.h>
#ifdef HAVE_UTF8PROC
#include <utf8proc.h>
#endif

#include "engine/base/lanes.h"
#include "engine/base/status.h"
#include "engine/text/utf8.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/expr/run_meter.h"
#include "sql-lite-frontend/func/whole_text.h"

#define ARGS                                                                                       \
    const struct call *call, const struct value *const *args, unsigned count, struct value *out

/* The size of the character at `at`. */
static size_t char_size(const uint8_t *at, const uint8_t *end)
{
    size_t size = 1;

    if (*at >= 0xc0)
        while (at + size < end && (at[size] & 0xc0) == 0x80) size++;
    return size;
}

static uint32_t char_code(const uint8_t *at, size_t size)
{
    uint32_t code;

    if (size == 1) return *at;
    code = *at & (0xffu >> (size + 1 < 8 ? size + 1 : 7));
    for (size_t i = 1; i < size; i++) code = code << 6 | (at[i] & 0x3fu);
    return code;
}

static bool is_ascii_word(const uint8_t *at)
{
    uint64_t word;

    memcpy(&word, at, sizeof word);
    return !(word & UINT64_C(0x8080808080808080));
}

/* An argument as text, or nothing. */
static sdb_status text_of(const struct call *call, const struct value *arg, struct value *out)
{
    return sdb__value_to_text(call->arena, arg, out);
}

/* The part of a text that a function reads. SQLite's functions stop at a NUL. */
static struct value part_read(const struct call *call, struct value text)
{
    return sdb__function_reads_whole_text(call->function) ? text : text_to_nul(text);
}

static sdb_status alloc(const struct call *call, size_t size, uint8_t **out)
{
    if (size > SDB_VALUE_MAX) return FAIL(SDB_LIMIT, "string or blob too big; the limit is 2 GiB");
    *out = sdb__arena_alloc(call->arena, size);
    return *out ? SDB_OK : SDB_NOMEM;
}

static sdb_status f_length(ARGS)
{
    struct value x;
    int64_t length = 0;
    uint32_t i = 0;

    (void)count;
    if (args[0]->type == VALUE_NULL) return SDB_OK;
    if (args[0]->type == VALUE_BLOB) {
        *out = value_int(args[0]->size);
        return SDB_OK;
    }
    TRY(text_of(call, args[0], &x));
    x = part_read(call, x);
    for (; x.size - i >= 8 && is_ascii_word(x.data + i); i += 8) length += 8;
    for (; i < x.size; i++) length += (x.data[i] & 0xc0) != 0x80;
    *out = value_int(length);
    return SDB_OK;
}

static sdb_status f_octet_length(ARGS)
{
    struct value x;

    (void)count;
    TRY(text_of(call, args[0], &x));
    if (x.type != VALUE_NULL) *out = value_int(x.size);
    return SDB_OK;
}

/* All that are something, with a text between them. */
static sdb_status join(const struct call *call, const struct value *const *args, unsigned count,
                       const struct value *between, struct value *out)
{
    struct grown g = {0};
    bool any = false;

    for (unsigned i = 0; i < count; i++) {
        struct value x;

        if (args[i]->type == VALUE_NULL) continue;
        TRY(text_of(call, args[i], &x));
        if (any) TRY(sdb__grown_add(call, &g, between->data, between->size));
        any = true;
        TRY(sdb__grown_add(call, &g, x.data, x.size));
    }
    *out = value_text(g.data ? g.data : (const uint8_t *)"", g.size);
    return SDB_OK;
}

static sdb_status f_concat(ARGS)
{
    static const struct value nothing = {.data = (const uint8_t *)"", .type = VALUE_TEXT};

    return join(call, args, count, &nothing, out);
}

static sdb_status f_concat_ws(ARGS)
{
    struct value between;

    TRY(text_of(call, args[0], &between));
    return between.type == VALUE_NULL ? SDB_OK : join(call, args + 1, count - 1, &between, out);
}

static sdb_status change_case(ARGS, uint8_t first)
{
    struct value x;
    uint8_t *data = NULL;

    (void)count;
    if (args[0]->type == VALUE_NULL) return SDB_OK;
    TRY(text_of(call, args[0], &x));
    TRY(alloc(call, x.size, &data));
    for (uint32_t i = 0; i < x.size; i++) {
        uint8_t c = x.data[i];

        data[i] = c >= first && c < first + 26 ? c ^ 0x20 : c;
    }
    *out = value_text(data, x.size);
    return SDB_OK;
}

static sdb_status f_lower(ARGS)
{
    return change_case(call, args, count, out, 'A');
}

static sdb_status f_upper(ARGS)
{
    return change_case(call, args, count, out, 'a');
}

/* Where character number `index` begins; *index is what is left if the text ends before. */
static const uint8_t *walk(const uint8_t *at, const uint8_t *end, int64_t index, bool bytes)
{
    if (bytes) return index < end - at ? at + index : end;
    for (; index >= 8 && end - at >= 8 && is_ascii_word(at); index -= 8) at += 8;
    while (index-- > 0 && at < end) at += char_size(at, end);
    return at;
}

static sdb_status f_substr(ARGS)
{
    bool bytes = args[0]->type == VALUE_BLOB;
    int64_t from = sdb__value_integer(args[1]), size = INT64_MAX, length = 0;
    const uint8_t *begin, *end;
    struct value x;

    for (unsigned i = 0; i < count; i++)
        if (args[i]->type == VALUE_NULL) return SDB_OK;
    TRY(text_of(call, args[0], &x));
    if (count > 2) size = sdb__value_integer(args[2]);
    if (size == INT64_MIN) size++;
    if (!bytes) x = part_read(call, x);
    end = x.data + x.size;
    if (from < 0) { /* from the end */
        if (bytes)
            length = x.size;
        else
            for (const uint8_t *at = x.data; at < end; at += char_size(at, end)) length++;
        from += length;
        if (from < 0 && size > 0 && count > 2) size = size + from > 0 ? size + from : 0;
        if (from < 0) from = 0;
    } else if (from > 0) {
        from--;
    } else if (size > 0 && size != INT64_MAX) {
        size--; /* there is nothing at 0, and it counts */
    }
    if (size < 0) { /* so many before it */
        size = -size;
        if (size > from) size = from;
        from -= size;
    }
    begin = walk(x.data, end, from, bytes);
    end = walk(begin, end, size, bytes);
    *out = bytes ? value_blob(begin, (size_t)(end - begin))
                 : value_text(begin, (size_t)(end - begin));
    return SDB_OK;
}

/* Does the text begin, or end, with one of some characters? Its size. */
static size_t trims(const struct value *x, const struct value *set, bool at_end)
{
    const uint8_t *end = set->data + set->size;

    for (const uint8_t *c = set->data; c < end; c += char_size(c, end)) {
        size_t size = char_size(c, end);

        if (size <= x->size && memcmp(at_end ? x->data + x->size - size : x->data, c, size) == 0)
            return size;
    }
    return 0;
}

static sdb_status trim(ARGS, bool left, bool right)
{
    struct value x, set = value_text(" ", 1);
    struct work_meter meter = run_meter(call->run);
    size_t size;

    if (args[0]->type == VALUE_NULL || (count > 1 && args[1]->type == VALUE_NULL)) return SDB_OK;
    TRY(text_of(call, args[0], &x));
    if (count > 1) TRY(text_of(call, args[1], &set));
    set = part_read(call, set);
    while (left && x.size && (size = trims(&x, &set, false)) != 0) {
        x.data += size;
        x.size -= (uint32_t)size;
        TRY(work_spend(&meter, set.size));
    }
    while (right && x.size && (size = trims(&x, &set, true)) != 0) {
        x.size -= (uint32_t)size;
        TRY(work_spend(&meter, set.size));
    }
    *out = x;
    return SDB_OK;
}

static sdb_status f_trim(ARGS)
{
    return trim(call, args, count, out, true, true);
}

static sdb_status f_ltrim(ARGS)
{
    return trim(call, args, count, out, true, false);
}

static sdb_status f_rtrim(ARGS)
{
    return trim(call, args, count, out, false, true);
}

static const uint8_t *find(const uint8_t *at, const uint8_t *end, const struct value *what)
{
    return memmem(at, (size_t)(end - at), what->data, what->size);
}

static sdb_status f_instr(ARGS)
{
    bool bytes = args[0]->type == VALUE_BLOB && args[1]->type == VALUE_BLOB;
    const uint8_t *at;
    struct value x, y;
    int64_t place = 1;

    (void)count;
    if (args[0]->type == VALUE_NULL || args[1]->type == VALUE_NULL) return SDB_OK;
    TRY(text_of(call, args[0], &x));
    TRY(text_of(call, args[1], &y));
    at = y.size ? find(x.data, x.data + x.size, &y) : x.data;
    /* If this match starts within a character, so does every later one. */
    if (at && !bytes && y.size && at > x.data && (*at & 0xc0) == 0x80) at = NULL;
    for (const uint8_t *p = x.data; at && p < at; p++) place += bytes || (*p & 0xc0) != 0x80;
    *out = value_int(at || !y.size ? place : 0);
    return SDB_OK;
}

static sdb_status f_replace(ARGS)
{
    const uint8_t *at, *end, *next;
    struct value x, from, to;
    size_t size = 0;
    uint8_t *data = NULL;

    (void)count;
    for (unsigned i = 0; i < 3; i++)
        if (args[i]->type == VALUE_NULL) return SDB_OK;
    TRY(text_of(call, args[0], &x));
    TRY(text_of(call, args[1], &from));
    TRY(text_of(call, args[2], &to));
    if (from.size && !*from.data && !sdb__function_reads_whole_text(call->function)) from.size = 0;
    *out = from.size ? x : *args[0];
    if (!from.size || !x.size) return SDB_OK;
    end = x.data + x.size;
    for (at = x.data; (at = find(at, end, &from)) != NULL; at += from.size) size++;
    if (!size) return SDB_OK;
    size = x.size + size * to.size - size * from.size;
    TRY(run_judge_size(call->run, size)); /* before the memory is taken */
    TRY(alloc(call, size, &data));
    size = 0;
    for (at = x.data; (next = find(at, end, &from)) != NULL; at = next + from.size) {
        memcpy(data + size, at, (size_t)(next - at));
        size += (size_t)(next - at);
        if (to.size) memcpy(data + size, to.data, to.size);
        size += to.size;
    }
    memcpy(data + size, at, (size_t)(end - at));
    *out = value_text(data, size + (size_t)(end - at));
    return SDB_OK;
}

static sdb_status f_unicode(ARGS)
{
    struct value x;

    (void)count;
    TRY(text_of(call, args[0], &x));
    if (x.type != VALUE_NULL && x.size &&
        (*x.data || sdb__function_reads_whole_text(call->function)))
        *out = value_int(char_code(x.data, char_size(x.data, x.data + x.size)));
    return SDB_OK;
}

static sdb_status f_char(ARGS)
{
    uint8_t *data = NULL;
    size_t size = 0;

    TRY(alloc(call, 4 * (size_t)count + 1, &data));
    for (unsigned i = 0; i < count; i++) {
        int64_t code = sdb__value_integer(args[i]);

        size += utf8_put(data + size, code < 0 || code > 0x10ffff ? 0xfffd : (uint32_t)code);
    }
    *out = value_text(data, size);
    return SDB_OK;
}

/* ---- patterns ----------------------------------------------------------------------------- */

/* What stands for something in a pattern. */
struct marks {
    uint32_t any, one, escape; /* escape: 0: none */
    bool nocase, sets;
};

#define MALFORMED UINT32_C(0x80000000) /* beside a code: it is not that character */

static uint32_t wide_char(const uint8_t *at, size_t size)
{
    uint32_t code = char_code(at, size);
    uint8_t own[4];

    return utf8_put(own, code) == size && *own == *at ? code : code | MALFORMED;
}

static inline uint32_t next_char(const uint8_t **at, const uint8_t *end)
{
    const uint8_t *first = *at;

    *at += char_size(first, end);
    return *first < 0x80 ? *first : wide_char(first, (size_t)(*at - first));
}

static uint32_t fold(uint32_t c, bool nocase)
{
    return nocase && c >= 'A' && c <= 'Z' ? c + 32 : c;
}

/* [a-z^x]: behind the bracket. *p goes behind the set; false also if it does not end. */
static bool in_set(const uint8_t **p, const uint8_t *end, uint32_t c)
{
    bool found = false, negated = false, first = true;
    uint32_t before = 0;

    if (*p < end && **p == '^') {
        negated = true;
        (*p)++;
    }
    while (*p < end) {
        uint32_t x = next_char(p, end);

        if (x == ']' && !first) return found != negated;
        first = false;
        if (x == '-' && before && *p < end && **p != ']') {
            x = next_char(p, end);
            found = found || (c >= before && c <= x);
            before = 0;
        } else {
            found = found || c == x;
            before = x;
        }
    }
    return false;
}

/* The character that a pattern wants at p, if it is one of ASCII; or 0. */
static uint8_t letter_at(const uint8_t *p, const uint8_t *p_end, const struct marks *m)
{
    uint8_t c = p < p_end && *p < 0x80 ? *p : 0;

    return c == m->any || c == m->one || c == m->escape || (c == '[' && m->sets) ? 0 : c;
}

/* From s on, the first place where the pattern at p may begin, by its first two letters. */
static const uint8_t *skip_to(const uint8_t *p, const uint8_t *p_end, const uint8_t *s,
                              const uint8_t *s_end, const struct marks *m)
{
    const uint8_t first = letter_at(p, p_end, m), second = first ? letter_at(p + 1, p_end, m) : 0;
    const uint8_t small = m->nocase ? 0x20 : 0, a = first | small, b = second | small;

    if (!first) return p == p_end ? s_end : s;
    for (; s_end - s > (ptrdiff_t)sizeof(lanes); s += sizeof(lanes)) {
        unsigned found = lanes_bits((lanes)((lanes_at(s) | small) == a));

        if (second) found &= lanes_bits((lanes)((lanes_at(s + 1) | small) == b));
        if (found) return s + __builtin_ctz(found);
    }
    if (!second)
        while (s < s_end && (*s | small) != a) s++;
    else
        while (s_end - s > 1 && (((s[0] | small) ^ a) | ((s[1] | small) ^ b))) s++;
    return second && s_end - s <= 1 ? s_end : s;
}

/*
 * Where "any" fails only the last one has to be tried further on: what stood before it is settled.
 * So the time is at most that of one size times the other. SDB_NOTFOUND: no match.
 */
static sdb_status matches(const struct call *call, const uint8_t *p, const uint8_t *p_end,
                          const uint8_t *s, const uint8_t *s_end, const struct marks *m)
{
    const uint8_t *again_p = NULL, *again_s = NULL;
    struct work_meter meter = run_meter(call->run);

    for (;;) {
        const uint8_t *at = p;
        bool fits = false;

        if (p < p_end) {
            uint32_t x = next_char(&at, p_end);

            if (x == m->any && x != m->escape) {
                p = again_p = at;
                s = again_s = skip_to(p, p_end, s, s_end, m);
                continue;
            }
            if (s < s_end) {
                const uint8_t *next = s;
                uint32_t c = next_char(&next, s_end);

                if (x == m->escape && m->escape) /* at the pattern's end it matches nothing */
                    fits = at < p_end &&
                           fold(next_char(&at, p_end), m->nocase) == fold(c, m->nocase);
                else if (x == m->one && x != m->escape)
                    fits = true;
                else if (x == '[' && m->sets)
                    fits = in_set(&at, p_end, c);
                else
                    fits = fold(x, m->nocase) == fold(c, m->nocase);
                if (fits) {
                    p = at;
                    s = next;
                    continue;
                }
            }
        } else if (s == s_end) {
            return SDB_OK;
        }
        if (!again_p || again_s >= s_end) return SDB_NOTFOUND;
        TRY(work_spend(&meter, (size_t)((at - again_p) + (s - again_s))));
        again_s += char_size(again_s, s_end);
        p = again_p;
        s = again_s = skip_to(p, p_end, again_s, s_end, m);
    }
}

static sdb_status match(ARGS, struct marks marks)
{
    struct value pattern, x, escape;
    sdb_status status;

    for (unsigned i = 0; i < count; i++)
        if (args[i]->type == VALUE_NULL) return SDB_OK;
    TRY(text_of(call, args[0], &pattern));
    TRY(text_of(call, args[1], &x));
    TRY(limit_judge(call->run->limits, SDB_LIMIT_PATTERN_BYTES, pattern.size));
    if (count > 2) {
        TRY(text_of(call, args[2], &escape));
        escape = part_read(call, escape);
        if (!escape.size || char_size(escape.data, escape.data + escape.size) != escape.size)
            return FAIL(SDB_INVALID, "ESCAPE expression must be a single character");
        if (!*escape.data) return FAIL(SDB_INVALID, "the ESCAPE character cannot be NUL");
        marks.escape = wide_char(escape.data, escape.size);
    }
    pattern = part_read(call, pattern);
    x = part_read(call, x);
    status =
        matches(call, pattern.data, pattern.data + pattern.size, x.data, x.data + x.size, &marks);
    if (status < SDB_OK) return status;
    *out = value_int(status == SDB_OK);
    return SDB_OK;
}

static const struct marks glob_marks = {'*', '?', 0, false, true};

bool sdb__pattern_ignores_case(const struct function *function, const struct run *run)
{
    return function != &sdb__function_exact_like && !run->exact_like;
}

static struct marks like_marks(const struct function *function, const struct run *run)
{
    return (struct marks){'%', '_', 0, sdb__pattern_ignores_case(function, run), false};
}

static sdb_status f_like(ARGS)
{
    return match(call, args, count, out, like_marks(call->function, call->run));
}

const struct function sdb__function_exact_like = {.name = "like", 2, 3, PURE, f_like};

sdb_status sdb__text_case_beyond_ascii(const struct call *call, bool is_upper, struct value *text)
{
    size_t at = 0;

    if (text->type != VALUE_TEXT) return SDB_OK;
    while (at < text->size && text->data[at] < 0x80) at++;
    if (at == text->size) return SDB_OK;
#ifdef HAVE_UTF8PROC
    uint8_t *changed = sdb__arena_alloc(call->arena, 2 * (size_t)text->size);
    size_t size = 0;

    if (!changed) return SDB_NOMEM;
    for (at = 0; at < text->size;) {
        uint32_t code;
        const size_t length = utf8_decode(text->data + at, text->size - at, &code);

        if (length < 2) {
            changed[size++] = text->data[at++];
        } else {
            code = (uint32_t)(is_upper ? utf8proc_toupper : utf8proc_tolower)((int32_t)code);
            size += utf8_put(changed + size, code);
            at += length;
        }
    }
    *text = value_text((const char *)changed, size);
    return SDB_OK;
#else
    (void)is_upper;
    return FAIL(SDB_INVALID, "%s() needs utf8proc for text beyond ASCII, and this build of sdb "
                "does not have it", call->function->name);
#endif
}

static sdb_status f_ilike(ARGS)
{
    struct value lower[3];

    for (unsigned i = 0; i < count; i++) {
        lower[i] = *args[i];
        TRY(sdb__text_case_beyond_ascii(call, false, &lower[i])); /* the matcher folds ASCII */
    }
    return match(call, (const struct value *const[]){&lower[0], &lower[1], &lower[2]}, count, out,
                 (struct marks){'%', '_', 0, true, false});
}

static sdb_status f_glob(ARGS)
{
    return match(call, args, count, out, glob_marks);
}

bool sdb__function_is_pattern(const struct function *function)
{
    return function->scalar == f_like || function->scalar == f_glob;
}

/* Is there a number whose text begins so? */
static bool begins_number(const struct beginning *b)
{
    unsigned i = 0;

    while (i < b->size && i < 3 && fold(b->bytes[i], true) == (uint8_t)"inf"[i]) i++;
    return i == b->size || *b->bytes == '-' || (*b->bytes >= '0' && *b->bytes <= '9');
}

struct beginning sdb__pattern_beginning(const struct pattern *pattern, const struct run *run)
{
    struct marks m =
        pattern->function->scalar == f_like ? like_marks(pattern->function, run) : glob_marks;
    const struct value *text = pattern->text, *escape = pattern->escape;
    struct beginning b = {.nocase = m.nocase};

    if (text->type != VALUE_TEXT || !text->size) return b;
    if (escape && (escape->type != VALUE_TEXT || escape->size != 1)) return b;
    if (escape) m.escape = *escape->data;
    for (const uint8_t *at = text->data, *end = at + text->size; at < end;) {
        uint32_t x = next_char(&at, end);

        if (x && x == m.escape)
            x = at < end ? next_char(&at, end) : 0;
        else if (x == m.any || x == m.one || (x == '[' && m.sets))
            break;
        if (!x || x & MALFORMED || b.size + 4 > BEGINNING_MOST) break;
        b.size += (unsigned)utf8_put(b.bytes + b.size, x);
    }
    if (pattern->of_numbers && begins_number(&b)) b.size = 0;
    return b;
}

/* The standard dialect's variants of the functions below that stop at a NUL. */
static const struct function whole_text_functions[] = {
    {.name = "glob", 2, 2, PURE, f_glob},
    {.name = "length", 1, 1, PURE, f_length},
    {.name = "ltrim", 2, 2, PURE, f_ltrim},
    {.name = "replace", 3, 3, PURE, f_replace},
    {.name = "rtrim", 2, 2, PURE, f_rtrim},
    {.name = "substr", 2, 3, PURE, f_substr, .integer_args = 1 << 1 | 1 << 2},
    {.name = "substring", 2, 3, PURE, f_substr, .integer_args = 1 << 1 | 1 << 2},
    {.name = "trim", 2, 2, PURE, f_trim},
    {.name = "unicode", 1, 1, PURE, f_unicode},
    {.name = NULL},
};

const struct function *sdb__function_of_whole_text(const struct function *function, unsigned count)
{
    for (const struct function *f = whole_text_functions; f->name; f++)
        if (f->scalar == function->scalar && (int)count >= f->least &&
            strcmp(f->name, function->name) == 0)
            return f;
    return function;
}

bool sdb__function_reads_whole_text(const struct function *function)
{
    return (uintptr_t)function - (uintptr_t)whole_text_functions < sizeof whole_text_functions ||
           function == &sdb__function_exact_like || (function && function->scalar == f_ilike);
}

const struct function sdb__functions_text[] = {
    {.name = "char", 0, ARGS_MOST, PURE, f_char},
    {.name = "concat", 1, ARGS_MOST, PURE, f_concat},
    {.name = "concat_ws", 2, ARGS_MOST, PURE, f_concat_ws},
    {.name = "glob", 2, 2, PURE, f_glob},
    {.name = "ilike", 2, 3, PURE, f_ilike, .drifts_from = 1},
    {.name = "instr", 2, 2, PURE, f_instr},
    {.name = "length", 1, 1, PURE, f_length},
    {.name = "like", 2, 3, PURE, f_like},
    {.name = "lower", 1, 1, PURE, f_lower},
    {.name = "ltrim", 1, 2, PURE, f_ltrim},
    {.name = "octet_length", 1, 1, PURE, f_octet_length},
    {.name = "replace", 3, 3, PURE, f_replace},
    {.name = "rtrim", 1, 2, PURE, f_rtrim},
    {.name = "substr", 2, 3, PURE, f_substr, .integer_args = 1 << 1 | 1 << 2},
    {.name = "substring", 2, 3, PURE, f_substr, .integer_args = 1 << 1 | 1 << 2},
    {.name = "trim", 1, 2, PURE, f_trim},
    {.name = "unicode", 1, 1, PURE, f_unicode},
    {.name = "upper", 1, 1, PURE, f_upper},
    {.name = NULL},
};

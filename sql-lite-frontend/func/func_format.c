/* SPDX-License-Identifier: Apache-2.0 */
/*
 * func_format.c: format(), whose other name is printf: C's conversions, and SQLite's additions.
 *
 * Idea: a conversion is read into a struct, its value written by snprintf or by hand, and set into
 *   its width in one place. Arguments that are missing are nothing: 0, or an empty text.
 */
#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/c_locale.h"
#include "engine/base/status.h"
#include "engine/text/json.h"
#include "engine/value/digits.h"
#include "engine/value/real_text.h"
#include "sql-lite-frontend/expr/function.h"

/* A larger width or precision acts like this one: both exceed the length limit of a value. */
enum { WIDTH_MOST = INT32_MAX - 1000 };
/* The digits that fit in buffers on the stack. Any further ones are zeros. */
enum { PRECISION_MOST = 1000 };

struct conversion {
    bool left, plus, blank, zero, alternate, commas, characters; /* - + space 0 # , ! */
    int width, precision; /* precision: below 0: none */
    char letter;
};

struct arguments {
    const struct value *const *next, *const *end;
};

static const struct value *take(struct arguments *a)
{
    static const struct value nothing = {.type = VALUE_NULL};

    return a->next < a->end ? *a->next++ : &nothing;
}

/* A number, or a star: the next argument. */
static int read_number(const char **at, const char *end, struct arguments *a)
{
    int64_t n = 0;

    if (*at < end && **at == '*') {
        ++*at;
        n = sdb__value_integer(take(a));
    } else {
        for (; *at < end && **at >= '0' && **at <= '9'; ++*at)
            if (n < WIDTH_MOST) n = n * 10 + **at - '0';
    }
    return n > WIDTH_MOST ? WIDTH_MOST : n < -WIDTH_MOST ? -WIDTH_MOST : (int)n;
}

static struct conversion read_conversion(const char **at, const char *end, struct arguments *a)
{
    struct conversion c = {.precision = -1};

    for (; *at < end && **at <= '0' && **at != '.' && strchr("-+ 0#,!", **at) && **at; ++*at) {
        c.left |= **at == '-';
        c.plus = **at == '+' || (c.plus && **at != ' '); /* the last of the two counts */
        c.blank |= **at == ' ';
        c.zero |= **at == '0';
        c.alternate |= **at == '#';
        c.commas |= **at == ',';
        c.characters |= **at == '!';
    }
    c.width = read_number(at, end, a);
    if (c.width < 0) {
        c.left = true;
        c.width = -c.width;
    }
    if (*at < end && **at == '.') {
        ++*at;
        c.precision = read_number(at, end, a);
        if (c.precision < 0) c.precision = -c.precision;
    }
    while (*at < end && **at == 'l') ++*at;
    if (*at < end) c.letter = *(*at)++;
    return c;
}

/* ---- pieces ------------------------------------------------------------------------------- */

struct output {
    const struct call *call;
    struct grown buffer;
};

static sdb_status put(struct output *o, const void *data, size_t size)
{
    return sdb__grown_add(o->call, &o->buffer, data, size);
}

static sdb_status fill(struct output *o, char with, size_t count)
{
    char some[64];

    if (!count) return SDB_OK;
    TRY(run_judge_size(o->call->run, o->buffer.size + count));
    memset(some, with, sizeof some);
    for (; count > sizeof some; count -= sizeof some) TRY(put(o, some, sizeof some));
    return put(o, some, count);
}

/* Memory for a part of the result, unless that part alone is too long. */
static sdb_status reserve(struct output *o, size_t size, size_t spare, char **out)
{
    TRY(run_judge_size(o->call->run, o->buffer.size + size));
    *out = sdb__arena_alloc(o->call->arena, size + spare);
    return *out ? SDB_OK : SDB_NOMEM;
}

/* `length`: as it counts towards the width; `head`: so much of it is before what zeros fill. */
static sdb_status put_wide(struct output *o, const struct conversion *c, const char *data,
                           size_t size, size_t length, size_t head)
{
    size_t more = (size_t)c->width > length ? (size_t)c->width - length : 0;

    if (!c->left && !c->zero) TRY(fill(o, ' ', more));
    TRY(put(o, data, head));
    if (!c->left && c->zero) TRY(fill(o, '0', more));
    TRY(put(o, data + head, size - head));
    return c->left ? fill(o, ' ', more) : SDB_OK;
}

static const char *ordinal_suffix(uint64_t u)
{
    static const char *const suffixes[] = {"th", "st", "nd", "rd"};

    return suffixes[u % 10 > 3 || u / 10 % 10 == 1 ? 0 : u % 10];
}

/* Writes digits that end before `end`, and returns their start. */
static char *write_unsigned(uint64_t u, char letter, char *end)
{
    const unsigned bits = letter == 'o' ? 3 : (letter | 0x20) == 'x' ? 4 : 0;
    const char *digits = letter == 'X' ? "0123456789ABCDEF" : "0123456789abcdef";

    do {
        *--end = digits[bits ? u % (1u << bits) : u % 10];
        u = bits ? u >> bits : u / 10;
    } while (u);
    return end;
}

static sdb_status put_integer(struct output *o, const struct conversion *c, int64_t i)
{
    char number[32], *const digits_end = number + 24, *digits;
    char room[80 + 2 * PRECISION_MOST], *text = room;
    const bool is_signed = c->letter == 'd' || c->letter == 'i' || c->letter == 'r';
    uint64_t u = i < 0 && is_signed ? 0 - (uint64_t)i : (uint64_t)i;
    size_t size = 0, head, count, least = c->precision > 0 ? (size_t)c->precision : 0;

    if (is_signed) {
        if (i < 0 || c->plus || c->blank) text[size++] = i < 0 ? '-' : c->plus ? '+' : ' ';
    } else if (c->alternate && u && c->letter != 'u') {
        text[size++] = '0';
        if (c->letter != 'o') text[size++] = c->letter;
    }
    head = size;
    digits = write_unsigned(u, c->letter, digits_end);
    count = (size_t)(digits_end - digits);
    if (c->zero) { /* as many digits as the width; 0x stands before them */
        size_t sign = is_signed ? head : 0;

        if ((size_t)c->width > sign + least) least = (size_t)c->width - sign;
    }
    if (c->letter == 'r') count += (size_t)snprintf(digits_end, 3, "%s", ordinal_suffix(u));
    if (least > PRECISION_MOST) {
        TRY(reserve(o, least, head + least / 3, &text));
        memcpy(text, room, head);
    }
    if (least < count) least = count;
    for (size_t k = least; k; k--) { /* digits from the last one: those in front are zeros */
        text[size++] = k > count ? '0' : digits[count - k];
        if (c->commas && strchr("diu", c->letter) && k > 1 && k % 3 == 1) text[size++] = ',';
    }
    return put_wide(o, c, text, size, size, head);
}

/* %!f: without zeros at its end, but for one behind the point. */
static size_t shorten(char *text, size_t size)
{
    char *exponent = memchr(text, 'e', size), *end, *point = memchr(text, '.', size);
    char rest[16];
    size_t rest_size;

    if (!exponent) exponent = memchr(text, 'E', size);
    if (!exponent) exponent = text + size;
    if (memchr(text, 'n', size)) return size; /* inf, nan */
    rest_size = (size_t)(text + size - exponent);
    assert(rest_size <= sizeof rest);
    memcpy(rest, exponent, rest_size);
    end = exponent;
    if (point)
        while (end > point + 2 && end[-1] == '0') end--;
    else
        *end++ = '.';
    if (end[-1] == '.') *end++ = '0';
    memcpy(end, rest, rest_size);
    return (size_t)(end - text) + rest_size;
}

/*
 * Is a number just between two with so many digits behind the point? C takes the even one then,
 * SQLite the one further from zero.
 */
static bool is_between(double r, int precision, bool has_exponent)
{
    enum { MORE = 40 }; /* digits: a number that is not has others than zeros among them */
    char text[400 + PRECISION_MOST + MORE];
    double places = precision, scaled;
    size_t size;

    /* each place behind the point halves once: so nearly all numbers have too many, or too few */
    if (r == 0) return false;
    if (has_exponent) places -= floor(log10(fabs(r))); /* which may be off by one */
    scaled = ldexp(r, (int)places - 1);
    if (scaled == floor(scaled) || 8 * scaled != floor(8 * scaled)) return false;
    size = (size_t)c_snprintf(text, sizeof text, has_exponent ? "%.*e" : "%.*f", precision + MORE,
                              r);
    if (has_exponent) size = strcspn(text, "e");
    return text[size - MORE] == '5' && strspn(text + size - MORE + 1, "0") == MORE - 1;
}

enum { DIGITS_MOST = DOUBLE_DIGITS_MAX }; /* that mean something: after them SQLite writes zeros */

/* The first digit that is not 0, and how many there are from it on. */
static char *find_digits(char *text, int *out_count)
{
    char *first = text + strcspn(text, "123456789eE");

    *out_count = 0;
    for (const char *at = first; *at && (*at | 0x20) != 'e'; at++)
        *out_count += *at >= '0' && *at <= '9';
    return first;
}

static size_t write_real(char *text, size_t room, const struct conversion *c, int precision,
                         double r)
{
    char form[8] = "%", *at = form + 1;

    if (c->plus || c->blank) *at++ = c->plus ? '+' : ' ';
    if (c->alternate) *at++ = '#';
    memcpy(at, (char[]){'.', '*', c->letter}, 3);
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
    return (size_t)c_snprintf(text, room, form, precision, r);
#pragma GCC diagnostic pop
}

/* Has a number that was written with more digits than it has be rounded to those, and zeros. */
static size_t write_rounded(char *text, size_t size, size_t room, const struct conversion *c,
                            int precision, double r)
{
    char digits[40];
    int count;

    (void)c_snprintf(digits, sizeof digits, "%.*e", DIGITS_MOST - 1, fabs(r));
    if (digits[0] == '1' && *find_digits(text, &count) == '9') /* that makes it a place longer */
        size = write_real(text, room, c, precision, r * (1 + 4 * DBL_EPSILON));
    digits[1] = digits[0]; /* over the point */
    for (char *at = find_digits(text, &count), *from = digits + 1; *at && (*at | 0x20) != 'e'; at++)
        if (*at >= '0' && *at <= '9') *at = from <= digits + DIGITS_MOST ? *from++ : '0';
    return size;
}

/* 1234567.5: 1,234,567.5 */
static size_t part_thousands(char *text, size_t size)
{
    size_t from = text[0] < '0', whole = strspn(text + from, "0123456789");

    for (size_t k = 3; k < whole; k += 3, size++) {
        char *at = text + from + whole - k;

        memmove(at + 1, at, (size_t)(text + size - at));
        *at = ',';
    }
    return size;
}

enum { ENDLESS_POWER = 999 };

/* Infinity behind zeros has to be digits: 9e999, which is read as it. */
static size_t write_endless(char *text, size_t room, const struct conversion *c, int precision,
                            double r)
{
    size_t size = write_real(text, room, c, precision, r < 0 ? -9 : 9), at;

    if (c->characters) size = shorten(text, size);
    text[size] = '\0';
    if (c->letter != 'f') {
        at = strcspn(text, "eE");
        return at + (size_t)snprintf(text + at, room - at, "%c+%d", c->letter < 'a' ? 'E' : 'e',
                                     ENDLESS_POWER);
    }
    at = strcspn(text, ".");
    memmove(text + at + ENDLESS_POWER, text + at, size - at);
    memset(text + at, '0', ENDLESS_POWER);
    return size + ENDLESS_POWER;
}

/* Rewrites a %g of more digits than a double has as the %f, %e or shorter %g that it comes to. */
static void settle_long_general(struct conversion *c, double r)
{
    char text[40];
    int power;
    bool is_fixed;

    (void)c_snprintf(text, sizeof text, "%.*e", DIGITS_MOST - 1, r);
    power = (int)strtol(strchr(text, 'e') + 1, NULL, 10);
    is_fixed = power >= -4 && power < c->precision;
    if (!c->alternate && !(is_fixed && power >= DIGITS_MOST)) {
        c->precision = DIGITS_MOST;
        return;
    }
    c->letter = is_fixed ? 'f' : c->letter == 'g' ? 'e' : 'E';
    c->precision = c->alternate ? c->precision - 1 - (is_fixed ? power : 0) : 0;
}

/* Puts a real that was written with at most PRECISION_MOST digits, and the zeros beyond them. */
static sdb_status put_digits(struct output *o, const struct conversion *c, char *text, size_t size)
{
    if (c->precision > PRECISION_MOST && !c->characters && !strchr("gG", c->letter)) {
        const size_t zeros = (size_t)c->precision - PRECISION_MOST;
        size_t digits = 0;
        char *longer = NULL;

        while (digits < size && (text[digits] | 0x20) != 'e') digits++;
        TRY(reserve(o, size + zeros, 0, &longer));
        memcpy(longer, text, digits);
        memset(longer + digits, '0', zeros);
        memcpy(longer + digits + zeros, text + digits, size - digits);
        text = longer;
        size += zeros;
    }
    return put_wide(o, c, text, size, size, size && text[0] <= '-' ? 1 : 0); /* a sign */
}

/* For ties, for the flag #, and for the flag ! with more digits than a double has. */
static size_t write_by_libc(char *text, size_t room, const struct conversion *c, int precision,
                            double r)
{
    size_t size;
    int digits;

    if (is_between(r, precision - (precision && strchr("gG", c->letter)), c->letter != 'f'))
        r = nextafter(r, r < 0 ? -DBL_MAX : DBL_MAX);
    size = write_real(text, room, c, precision, r);
    (void)find_digits(text, &digits);
    if (!digits && c->alternate && c->letter == 'f' && !c->plus && !c->blank) /* no "-0.0" */
        size = write_real(text, room, c, precision, 0);
    if (c->characters) return shorten(text, size);
    return digits > DIGITS_MOST ? write_rounded(text, size, room, c, precision, r) : size;
}

/* For the flag ! with exactly 17 digits, SQLite prefers a shorter number that reads back. */
static size_t write_as_sqlite(char text[REAL_TEXT_MAX], char letter, double r)
{
    struct real_notation notation = NOTATION_SQLITE;

    if (ascii_to_lower(letter) == 'e') notation.plain_max = -5; /* below plain_min */
    const size_t size = sdb__real_write(text, sdb__real_as_sqlite(r), notation);
    char *exponent = strchr(text, 'e');

    if (exponent && ascii_is_upper(letter)) *exponent = 'E';
    return size;
}

static sdb_status put_real(struct output *o, struct conversion *c, double r)
{
    char text[ENDLESS_POWER + 20 + PRECISION_MOST];
    const bool is_finite = isfinite(r);
    size_t size, sign;
    int precision;

    if (r == 0) r = 0; /* without a sign */
    if (is_finite && c->precision > DIGITS_MOST && strchr("gG", c->letter) && !c->characters)
        settle_long_general(c, r);
    precision = c->precision > PRECISION_MOST ? PRECISION_MOST : c->precision;
    if (precision < 0) precision = 6;
    if (!is_finite && c->zero)
        return put_digits(o, c, text, write_endless(text, sizeof text, c, precision, r));
    if (!is_finite) {
        size = (size_t)snprintf(text, sizeof text, "%sInf", r < 0 ? "-" : c->plus ? "+" : "");
        return put_wide(o, c, text, size, size, size == 4);
    }
    text[0] = r < 0 ? '-' : c->plus ? '+' : ' ';
    sign = r < 0 || c->plus || c->blank;
    size = c->alternate ? 0 : sdb__digits_format(text + sign, fabs(r), c->letter, precision);
    if (size && c->characters) {
        int digits;

        (void)find_digits(text + sign, &digits);
        size = digits < DIGITS_MOST ? shorten(text + sign, size) : 0;
    }
    if (c->characters && !c->alternate && c->letter != 'f' &&
        precision + !strchr("gG", c->letter) == REAL_DIGITS_MAX)
        size = write_as_sqlite(text + sign, c->letter, fabs(r));
    size = size ? sign + size : write_by_libc(text, sizeof text, c, precision, r);
    if (c->commas && !memchr(text, 'e', size) && !memchr(text, 'E', size))
        size = part_thousands(text, size);
    return put_digits(o, c, text, size);
}

/* How many bytes `most` characters take; *out_length: how many there are. */
static size_t cut(const struct value *text, int most, bool characters, size_t *out_length)
{
    size_t size = 0, length = 0;

    if (!characters) {
        *out_length = most >= 0 && (uint32_t)most < text->size ? (size_t)most : text->size;
        return *out_length;
    }
    for (; size < text->size; size++)
        if ((text->data[size] & 0xc0) != 0x80 && most >= 0 && length++ == (size_t)most) break;
    if (most < 0)
        for (size_t i = 0; i < size; i++) length += (text->data[i] & 0xc0) != 0x80;
    *out_length = length > (size_t)most && most >= 0 ? (size_t)most : length;
    return size;
}

static sdb_status add_escaped(const struct call *call, struct grown *g, uint8_t byte, char quote,
                              bool for_unistr)
{
    char text[8] = {(char)byte, (char)byte};
    size_t size = byte == (uint8_t)quote || (for_unistr && byte == '\\') ? 2 : 1;

    if (for_unistr && byte < ' ') size = (size_t)snprintf(text, sizeof text, "\\u%04x", byte);
    return sdb__grown_add(call, g, text, size);
}

/* %q %Q %w: quotes are doubled. %#q and %#Q also escape control characters, for unistr(). */
static sdb_status put_quoted(struct output *o, const struct conversion *c, struct value text)
{
    const bool is_literal = c->letter == 'Q' && text.type != VALUE_NULL;
    bool for_unistr = c->alternate && c->letter == 'q';
    struct grown g = {0};
    size_t length, size;

    if (text.type == VALUE_NULL)
        text = c->letter == 'Q' ? value_text("NULL", 4) : value_text("(NULL)", 6);
    size = cut(&text, c->letter == 'Q' && !is_literal ? -1 : c->precision, c->characters, &length);
    for (size_t i = 0; i < size && c->alternate && is_literal; i++)
        for_unistr = for_unistr || text.data[i] < ' ';
    if (is_literal && for_unistr) TRY(sdb__grown_add(o->call, &g, "unistr(", 7));
    if (is_literal) TRY(sdb__grown_add(o->call, &g, "'", 1));
    for (size_t i = 0; i < size; i++)
        TRY(add_escaped(o->call, &g, text.data[i], c->letter == 'w' ? '"' : '\'', for_unistr));
    if (is_literal) TRY(sdb__grown_add(o->call, &g, "')", for_unistr ? 2 : 1));
    return put_wide(o, c, g.size ? (const char *)g.data : "", g.size, g.size - size + length, 0);
}

/* %J is a JSON string or null, and %j the contents of the string. */
static sdb_status put_json(struct output *o, const struct conversion *c, struct value text)
{
    const bool is_literal = c->letter == 'J';
    struct grown g = {0};
    size_t length, size;

    if (text.type == VALUE_NULL)
        return put_wide(o, c, "null", is_literal ? 4 : 0, is_literal ? 4 : 0, 0);
    size = cut(&text, c->precision, c->characters, &length);
    if (is_literal) TRY(sdb__grown_add(o->call, &g, "\"", 1));
    for (size_t i = 0; i < size; i++) {
        char escape[6] = {(char)text.data[i]};
        const unsigned escape_size = sdb__json_escape(text.data[i], escape);

        TRY(sdb__grown_add(o->call, &g, escape, escape_size ? escape_size : 1));
    }
    if (is_literal) TRY(sdb__grown_add(o->call, &g, "\"", 1));
    return put_wide(o, c, g.size ? (const char *)g.data : "", g.size, g.size - size + length, 0);
}

static sdb_status put_text(struct output *o, struct conversion *c, const struct value *arg)
{
    struct value text;
    size_t length, size;

    c->zero = false;
    TRY(sdb__value_to_text(o->call->arena, arg, &text));
    if (c->letter != 'c') text = text_to_nul(text);
    if ((c->letter | 0x20) == 'q' || c->letter == 'w') return put_quoted(o, c, text);
    if ((c->letter | 0x20) == 'j') return put_json(o, c, text);
    if (text.type == VALUE_NULL) text = value_text("", 0);
    if (c->letter == 'c') { /* the first character, `precision` times */
        size_t times = c->precision > 1 ? (size_t)c->precision : 1;
        char *copies = NULL;

        size = cut(&text, 1, true, &length);
        TRY(reserve(o, size * times, 1, &copies));
        for (size_t i = 0; size && i < times; i++) memcpy(copies + i * size, text.data, size);
        return put_wide(o, c, copies, size * times, length * times, 0);
    }
    size = cut(&text, c->precision, c->characters, &length);
    return put_wide(o, c, (const char *)text.data, size, length, 0);
}

/* ---- the function ------------------------------------------------------------------------- */

static sdb_status convert(struct output *o, struct conversion *c, struct arguments *a,
                          bool *out_end)
{
    switch (c->letter) {
    case '%': c->zero = false; return put_wide(o, c, "%", 1, 1, 0);
    case 'p': c->letter = 'X'; c->alternate = false; /* fall through */
    case 'd': case 'i': case 'r': case 'u': case 'x': case 'X': case 'o':
        return put_integer(o, c, sdb__value_integer(take(a)));
    case 'f': case 'e': case 'E': case 'g': case 'G':
        return put_real(o, c, sdb__value_double(take(a)));
    case 's': case 'z': case 'c': case 'q': case 'Q': case 'w': case 'j': case 'J':
        return put_text(o, c, take(a));
    case 'n': return SDB_OK;
    default: *out_end = true; return SDB_OK; /* as SQLite: what cannot be read ends the text */
    }
}

static sdb_status write_all(struct output *o, const struct value *form, struct arguments *a)
{
    const char *at = (const char *)form->data, *end = at + form->size;
    bool ended = false;

    while (at < end && !ended) {
        const char *percent = memchr(at, '%', (size_t)(end - at));
        struct conversion c;

        if (!percent) return put(o, at, (size_t)(end - at));
        TRY(put(o, at, (size_t)(percent - at)));
        at = percent + 1;
        if (at == end) return put(o, "%", 1);
        c = read_conversion(&at, end, a);
        TRY(convert(o, &c, a, &ended));
    }
    return SDB_OK;
}

static sdb_status f_format(const struct call *call, const struct value *const *args,
                           unsigned count, struct value *out)
{
    struct arguments rest = {args + 1, args + count};
    struct output o = {.call = call};
    struct value form;
    sdb_status status;

    TRY(sdb__value_to_text(call->arena, args[0], &form));
    form = text_to_nul(form);
    if (form.type == VALUE_NULL || !form.size) return SDB_OK; /* as others have it */
    status = write_all(&o, &form, &rest);
    *out = value_text(o.buffer.data ? o.buffer.data : (const uint8_t *)"", o.buffer.size);
    return status;
}

const struct function sdb__functions_format[] = {
    {.name = "format", 1, ARGS_MOST, PURE, f_format},
    {.name = "printf", 1, ARGS_MOST, PURE, f_format},
    {.name = NULL},
};

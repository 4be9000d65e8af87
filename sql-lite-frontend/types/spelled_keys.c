/* SPDX-License-Identifier: Apache-2.0 */
/* spelled_keys.c: see spelled_keys.h. It must follow the conversions of type_operand.c. */
#include "sql-lite-frontend/types/spelled_keys.h"

#include <float.h>
#include <math.h>
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/base/c_locale.h"
#include "engine/base/ordered.h"
#include "engine/text/calendar.h"
#include "sql-lite-frontend/types/typed_value.h"

enum {
    OFFSET_SECONDS_MAX = 24 * 3600,
    SPELLED_DAY_SIZE = 10,
    SPELLED_SECOND_SIZE = 19,
    SPELLED_UUID_SIZE = 36,
    SPELLED_UUID_BYTES = 16,
    NUMBER_DIGITS_COMPARED = 13
};

/* Text whose value is within this fraction of a number may be rounded to it. */
#define NUMBER_TOLERANCE 4e-15
/* The same for the shortest text of a real that is compared with a decimal. */
#define DECIMAL_TOLERANCE 1e-13

/* The judgement of one key. Positions count from its tag. */
struct key_walk {
    const struct spelled_search *search;
    const uint8_t *key;
    size_t size;
    size_t end; /* of its text: at the first NUL, or at `size` if the key was cut */
    bool ascends;
    struct spelled_move *move;
};

static int byte_at(const struct key_walk *w, size_t at)
{
    return at < w->end ? w->key[at] : 0;
}

/* Rules out the keys that share the first `size` bytes with this one. */
static void rule_out(const struct key_walk *w, size_t size)
{
    if (size > w->size) return;
    w->move->verdict = SPELLED_LEAVE;
    w->move->size = size;
    memcpy(w->move->prefix, w->key, size);
}

/*
 * After rule_out(w, at), names a continuation of that prefix that may be wanted after all. The
 * nearest one ahead is entered. Returns true if the key has it, and so may be wanted itself.
 */
static bool allow_suffix(const struct key_walk *w, size_t at, const void *bytes, size_t size)
{
    struct spelled_move *m = w->move;
    const size_t rest = w->size - at;
    const int order = memcmp(bytes, w->key + at, size < rest ? size : rest);

    assert(at <= w->size && size <= SPELLED_TEXT_MAX);
    if (!order) {
        m->verdict = SPELLED_TAKE;
        return true;
    }
    if ((order > 0) != w->ascends) return false;
    if (m->verdict == SPELLED_ENTER &&
        (compare_bytes(bytes, size, m->prefix + at, m->size - at) > 0) == w->ascends)
        return false;
    m->verdict = SPELLED_ENTER;
    m->size = at + size;
    memcpy(m->prefix + at, bytes, size);
    return false;
}

/* False: the key was cut, or its text has a NUL. */
static bool read_whole_text(const struct key_walk *w, struct value *out)
{
    *out = value_text(w->key + 1, w->end - 1);
    return w->end + 1 < w->size && w->key[w->end + 1] == 1;
}

/* ---- times -------------------------------------------------------------------------------- */

static bool is_earlier(struct datetime a, struct datetime b)
{
    return a.seconds < b.seconds || (a.seconds == b.seconds && a.nanos < b.nanos);
}

static void judge_whole_time(const struct key_walk *w)
{
    const struct spelled_search *s = w->search;
    struct datetime time;
    struct value text;

    if (read_whole_text(w, &text) && sdb__time_literal_read(&text, &time) &&
        ((s->lower.is_known && is_earlier(time, s->lower.time)) ||
         (s->upper.is_known && is_earlier(s->upper.time, time))))
        w->move->verdict = SPELLED_SKIP;
}

/* An offset has no seconds, so those of a key must be the wanted ones. They begin at `at`. */
static void judge_seconds(const struct key_walk *w, size_t at)
{
    static const char after_one_digit[] = "\t\n\v\f\r +-.Zz"; /* and the end of the text */
    const int64_t second = (w->search->lower.time.seconds % 60 + 60) % 60;
    const char digits[] = {(char)('0' + second / 10), (char)('0' + second % 10)};
    bool is_wanted;

    rule_out(w, at);
    is_wanted = allow_suffix(w, at, digits, 2);
    for (size_t i = 0; !is_wanted && second < 10 && i < sizeof after_one_digit; i++)
        is_wanted = allow_suffix(w, at, (char[]){digits[1], after_one_digit[i]}, 2);
    if (is_wanted) judge_whole_time(w);
}

enum time_field { FIELD_YEAR, FIELD_MONTH, FIELD_DAY, FIELD_HOUR, FIELD_MINUTE, FIELD_COUNT };

static int64_t seconds_of_fields(const int64_t *f)
{
    return days_of(f[FIELD_YEAR], f[FIELD_MONTH], f[FIELD_DAY]) * 86400 + f[FIELD_HOUR] * 3600 +
           f[FIELD_MINUTE] * 60;
}

/* Whether no offset moves a time of the period that ends with field `last` within the bounds. */
static bool is_period_outside(const struct spelled_search *s, const int64_t *fields, int last)
{
    int64_t next[FIELD_COUNT];

    memcpy(next, fields, sizeof next);
    next[last]++;
    return (s->lower.is_known &&
            seconds_of_fields(next) < s->lower.time.seconds - OFFSET_SECONDS_MAX) ||
           (s->upper.is_known &&
            seconds_of_fields(fields) > s->upper.time.seconds + OFFSET_SECONDS_MAX);
}

static bool is_date_valid(const int64_t *f)
{
    return f[FIELD_MONTH] >= 1 && f[FIELD_MONTH] <= 12 && f[FIELD_DAY] >= 1 &&
           days_of(f[FIELD_YEAR], f[FIELD_MONTH], f[FIELD_DAY]) <
               days_of(f[FIELD_YEAR], f[FIELD_MONTH] + 1, 1);
}

/*
 * A range compares text that does not convert by its bytes, or refuses it. So only prefixes in the
 * stored form of a date can be ruled out for it.
 */
static void judge_time(const struct key_walk *w)
{
    static const char *const separators[FIELD_COUNT] = {"-/", "-/", " Tt", ":", ":"};
    const bool is_equality = w->search->is_equality;
    int64_t fields[FIELD_COUNT] = {0, 1, 1, 0, 0};
    size_t at = 1;

    while (is_equality && ascii_is_space(byte_at(w, at))) at++;
    for (int f = FIELD_YEAR; f <= (is_equality ? FIELD_MINUTE : FIELD_DAY); f++, at++) {
        const size_t start = at, width = f == FIELD_YEAR ? 4 : 2;
        int next;

        for (fields[f] = 0; at < start + width && ascii_is_digit(byte_at(w, at)); at++)
            fields[f] = fields[f] * 10 + byte_at(w, at) - '0';
        next = byte_at(w, at);
        if (is_equality && f == FIELD_YEAR && (at < start + width || ascii_is_alnum(next))) {
            rule_out(w, at + 1);
            return;
        }
        if (at == start || !is_date_valid(fields) ||
            (!is_equality && (at < start + width || (f < FIELD_DAY && next != '-'))))
            break;
        if (is_period_outside(w->search, fields, f)) {
            rule_out(w, at + 1);
            return;
        }
        if (!next || !strchr(separators[f], next)) break;
        if (f == FIELD_MINUTE) {
            judge_seconds(w, at + 1);
            return;
        }
    }
    judge_whole_time(w);
}

/* ---- times of day and intervals ----------------------------------------------------------- */

/* Rules out the keys that share the first `at` bytes, unless they continue with `wanted`. */
static bool allow_clock_field(const struct key_walk *w, size_t at, int64_t wanted)
{
    const char digits[] = {(char)('0' + wanted / 10), (char)('0' + wanted % 10)};

    rule_out(w, at);
    /* No allowed suffix may begin with another one, as "00" does with "0". */
    return (wanted > 0 && allow_suffix(w, at, digits, 2)) ||
           (wanted < 10 && allow_suffix(w, at, digits + 1, 1));
}

/* A timestamp also converts to a time of day, so keys that do not begin with an hour are taken. */
static void judge_time_of_day(const struct key_walk *w)
{
    const int64_t seconds = w->search->lower.time.seconds;
    const int64_t wanted[] = {seconds / 3600, seconds / 60 % 60, seconds % 60};
    size_t at = 1;

    while (ascii_is_space(byte_at(w, at))) at++;
    for (size_t f = 0; f < sizeof wanted / sizeof *wanted; f++, at++) {
        const size_t start = at;
        int64_t field = 0;

        if (f && !allow_clock_field(w, at, wanted[f])) return;
        for (; at < start + 2 && ascii_is_digit(byte_at(w, at)); at++)
            field = 10 * field + byte_at(w, at) - '0';
        if (!f && byte_at(w, at) != ':') return;
        if (field != wanted[f]) rule_out(w, at + 1);
        if (field != wanted[f] || byte_at(w, at) != ':') return;
    }
}

/* False: the text is no interval. */
static bool read_interval_key(const struct value *text, void *key)
{
    char stored[INTERVAL_TEXT_MAX];
    struct interval span;

    if (text->type != VALUE_TEXT || !sdb__interval_parse(text->data, text->size, &span))
        return false;
    sdb__ordered_interval((const uint8_t *)stored, sdb__interval_write(span, stored), key);
    return true;
}

static void judge_interval(const struct key_walk *w)
{
    uint8_t key[ORDERED_INTERVAL_SIZE];
    struct value text;

    if (read_whole_text(w, &text) && read_interval_key(&text, key) &&
        memcmp(key, w->search->lower.text, sizeof key) != 0)
        rule_out(w, w->end + 2);
}

/* ---- UUIDs -------------------------------------------------------------------------------- */

/* A UUID may follow white space, be in braces, and have either case and hyphens anywhere. */
static void judge_equal_uuid(const struct key_walk *w)
{
    static const char openers[] = "\t\n\v\f\r {";
    size_t start = 1, at;

    while (ascii_is_space(byte_at(w, start))) start++;
    at = start + (byte_at(w, start) == '{');
    for (const char *digit = w->search->lower.text; *digit; digit++) {
        const char allowed[] = {'-', *digit, (char)ascii_to_upper(*digit)};

        if (*digit == '-') continue;
        while (byte_at(w, at) == '-') at++;
        if (ascii_to_lower(byte_at(w, at)) == *digit) {
            at++;
            continue;
        }
        if (at >= w->size) return;
        rule_out(w, at);
        for (size_t i = 0; i < sizeof allowed; i++) (void)allow_suffix(w, at, &allowed[i], 1);
        for (const char *c = openers; at == start && *c; c++) (void)allow_suffix(w, at, c, 1);
        return;
    }
}

/* Text that does not convert is compared by its bytes, which must lead to the same verdict. */
static void judge_uuid_bound(const struct key_walk *w, const struct spelled_bound *bound,
                             bool is_upper)
{
    for (size_t at = 1; bound->is_known && at <= SPELLED_UUID_SIZE; at++) {
        const int byte = byte_at(w, at), wanted = (uint8_t)bound->text[at - 1];

        if (is_upper && ascii_is_upper(byte)) return;
        if (ascii_to_lower(byte) == wanted) continue;
        if (ascii_is_xdigit(byte) && wanted != '-' && (ascii_to_lower(byte) > wanted) == is_upper)
            rule_out(w, at + 1);
        return;
    }
}

/* ---- numbers in JSON ---------------------------------------------------------------------- */

/* An exponent can move the point anywhere, so only the significant digits are compared. */
static void judge_json_number(const struct key_walk *w)
{
    const struct spelled_search *s = w->search;
    bool is_low = true, is_high = true;
    struct value text, number;
    size_t at = 1, count = 0;

    while (ascii_is_space(byte_at(w, at)) || (byte_at(w, at) && strchr("\"+-.0", byte_at(w, at))))
        at++;
    for (; *s->lower.text && count < NUMBER_DIGITS_COMPARED; at++) {
        const int byte = byte_at(w, at);

        if (byte == '.') continue;
        if (count && !ascii_is_digit(byte)) break;
        is_low = is_low && byte == s->lower.text[count];
        is_high = is_high && byte == s->upper.text[count];
        count++;
        if (is_low || is_high) continue;
        rule_out(w, at + 1);
        return;
    }
    if (read_whole_text(w, &text) &&
        sdb__numeral_read(text.data, text.size, &number) == NUMERAL_WHOLE &&
        sdb__value_compare(&number, &s->number, ORDERED_BYTES) != 0)
        w->move->verdict = SPELLED_SKIP;
}

static void set_digits(struct spelled_bound *bound, double r)
{
    char text[SPELLED_TEXT_MAX];
    size_t count = 0;

    (void)c_snprintf(text, sizeof text, "%.16e", r);
    for (const char *c = text; *c && *c != 'e'; c++)
        if (ascii_is_digit(*c)) bound->text[count++] = *c;
    bound->text[count] = 0;
}

static void set_json_number(struct spelled_search *s, const struct value *v)
{
    const double r = fabs(sdb__value_double(v));

    s->number = *v;
    s->lower.is_known = true;
    /* Text with any digits can underflow or overflow to other numbers. */
    if (!isnormal(r * NUMBER_TOLERANCE) || !isfinite(2 * r)) return;
    set_digits(&s->lower, r * (1 - NUMBER_TOLERANCE));
    set_digits(&s->upper, r * (1 + NUMBER_TOLERANCE));
}

/* ---- searches ----------------------------------------------------------------------------- */

static bool is_numeric(enum spelling spelling)
{
    return spelling == SPELLING_BOOLEAN || spelling == SPELLING_DECIMAL;
}

static bool is_stored_uuid(const struct value *v)
{
    for (size_t i = 0; i < v->size; i++)
        if (i == 8 || i == 13 || i == 18 || i == 23
                ? v->data[i] != '-' : !ascii_is_xdigit(v->data[i]) || ascii_is_upper(v->data[i]))
            return false;
    return v->size == SPELLED_UUID_SIZE;
}

/* Whether the text of a time sorts among converted keys as the time does. */
static bool is_stored_time(const struct value *v)
{
    static const char pattern[] = "0000-00-00 00:00:00";
    size_t at = 0;

    for (; at < v->size && at < SPELLED_SECOND_SIZE; at++)
        if (pattern[at] == '0' ? !ascii_is_digit(v->data[at]) : v->data[at] != (uint8_t)pattern[at])
            return false;
    if (at != SPELLED_SECOND_SIZE) return at == SPELLED_DAY_SIZE;
    while (at < v->size && (ascii_is_digit(v->data[at]) || v->data[at] == '.')) at++;
    return at == v->size || (at + 3 == v->size && memcmp(v->data + at, "+00", 3) == 0);
}

static void set_bound(struct spelled_bound *bound, enum spelling spelling, const struct value *v)
{
    if (!v || v->type != VALUE_TEXT) return;
    if (spelling == SPELLING_UUID) {
        bound->is_known = is_stored_uuid(v);
        if (bound->is_known) memcpy(bound->text, v->data, v->size);
    } else if (spelling == SPELLING_TIME_OF_DAY) {
        bound->is_known = sdb__time_of_day_parse(v->data, v->size, &bound->time);
    } else if (spelling == SPELLING_INTERVAL) {
        bound->is_known = read_interval_key(v, bound->text);
    } else {
        assert(spelling == SPELLING_TIMESTAMP || spelling == SPELLING_DATE);
        bound->is_known = is_stored_time(v) && sdb__time_literal_read(v, &bound->time);
    }
}

/* Makes `other` the beginning of the key of some bytes. It ends with their first NUL. */
static void set_other(struct spelled_search *s, uint8_t tag, sdb_slice bytes, bool is_folded)
{
    const uint8_t *data = bytes.data;

    s->other[s->other_size++] = tag;
    /* What follows the seconds of a timestamp can differ in its zeros. */
    for (size_t i = 0; i < SPELLED_SECOND_SIZE && s->other[i]; i++) {
        const uint8_t byte = i < bytes.size ? data[i] : 0;

        s->other[s->other_size++] = is_folded ? (uint8_t)ascii_to_lower(byte) : byte;
    }
}

static void set_uuid_blob(struct spelled_search *s)
{
    uint8_t bytes[SPELLED_UUID_BYTES] = {0};
    size_t count = 0;

    for (const char *c = s->lower.text; *c; c++) {
        if (*c == '-') continue;
        bytes[count / 2] = (uint8_t)(16 * bytes[count / 2] + ascii_hex_value(*c));
        count++;
    }
    set_other(s, ORDERED_TAG_BYTES, (sdb_slice){bytes, sizeof bytes}, false);
}

/* Writes the key of NULL or of a number to SPELLED_TEXT_MAX bytes, and returns its size. */
static size_t write_scalar_key(void *to, const struct value *v)
{
    struct buffer key = {to, 0, SPELLED_TEXT_MAX}; /* so it needs no allocator */
    const sdb_status status = v->type == VALUE_NULL  ? sdb__ordered_nothing(NULL, &key)
                              : v->type == VALUE_INT ? sdb__ordered_int(NULL, &key, v->i)
                                                     : sdb__ordered_real(NULL, &key, v->r);

    assert(status == SDB_OK && key.data == to);
    (void)status;
    return key.size;
}

static void set_other_scalar(struct spelled_search *s, const struct value *v)
{
    s->other_size = write_scalar_key(s->other, v);
}

/* `side` is -1 for a lower bound, and 1 for an upper one. */
static void set_number_bound(struct spelled_bound *bound, const struct value *v, double side)
{
    struct value number = v ? *v : value_null();
    double r = side * INFINITY;

    if (number.type == VALUE_TEXT && sdb__numeral_read(v->data, v->size, &number) != NUMERAL_WHOLE)
        number = value_null();
    /* A key is compared by its text, which has fewer digits. An infinite one is a finite bound. */
    if (value_is_number(&number) && isfinite(2 * sdb__value_double(&number)))
        r = sdb__value_double(&number) +
            side * fmax(fabs(sdb__value_double(&number)) * DECIMAL_TOLERANCE, DBL_MIN);
    number = value_real(r);
    bound->key_size = write_scalar_key(bound->text, &number);
}

/* All text and blobs are taken: they convert to any number, or are refused. */
static void judge_number_range(const struct key_walk *w)
{
    static const uint8_t text = ORDERED_TAG_TEXT;
    const struct spelled_bound *lower = &w->search->lower, *upper = &w->search->upper;

    if (*w->key >= text || (compare_bytes(w->key, w->size, lower->text, lower->key_size) >= 0 &&
                            compare_bytes(w->key, w->size, upper->text, upper->key_size) <= 0))
        return;
    rule_out(w, 0);
    (void)(allow_suffix(w, 0, lower->text, lower->key_size) ||
           allow_suffix(w, 0, upper->text, upper->key_size) || allow_suffix(w, 0, &text, 1));
}

void sdb__spelled_equal(struct spelled_search *s, enum spelling spelling, const struct value *v,
                        bool is_folded)
{
    struct value number;

    assert(spelling != SPELLING_DECIMAL);
    *s = (struct spelled_search){.spelling = spelling, .is_equality = true};
    if (spelling == SPELLING_JSON_NUMBER || spelling == SPELLING_BOOLEAN) {
        s->takes_all = !value_is_number(v);
        if (s->takes_all) return;
        set_other_scalar(s, v);
        if (spelling == SPELLING_JSON_NUMBER) set_json_number(s, v);
        return;
    }
    set_bound(&s->lower, spelling, v);
    s->upper = s->lower;
    if (s->lower.is_known) {
        if (spelling == SPELLING_UUID) set_uuid_blob(s);
    } else if (v->type == VALUE_NULL) {
        set_other_scalar(s, v);
    } else if (v->type == VALUE_TEXT &&
               sdb__numeral_read(v->data, v->size, &number) != NUMERAL_WHOLE) {
        set_other(s, ORDERED_TAG_TEXT, (sdb_slice){v->data, v->size}, is_folded); /* itself */
    } else {
        s->takes_all = true; /* an affinity may convert either side */
    }
}

void sdb__spelled_between(struct spelled_search *s, enum spelling spelling,
                          const struct value *lower, const struct value *upper)
{
    assert(spelling != SPELLING_TIME_OF_DAY && spelling != SPELLING_INTERVAL);
    *s = (struct spelled_search){.spelling = spelling};
    set_other_scalar(s, &(struct value){.type = VALUE_NULL});
    if (is_numeric(spelling)) {
        set_number_bound(&s->lower, lower, -1);
        set_number_bound(&s->upper, upper, 1);
    } else {
        set_bound(&s->lower, spelling, lower);
        set_bound(&s->upper, spelling, upper);
    }
}

static void judge_text(const struct key_walk *w)
{
    const struct spelled_search *s = w->search;

    if (s->spelling == SPELLING_JSON_NUMBER) {
        judge_json_number(w);
    } else if (s->spelling == SPELLING_UUID && s->is_equality) {
        judge_equal_uuid(w);
    } else if (s->spelling == SPELLING_UUID) {
        judge_uuid_bound(w, &s->lower, false);
        judge_uuid_bound(w, &s->upper, true);
    } else if (s->spelling == SPELLING_TIME_OF_DAY) {
        judge_time_of_day(w);
    } else if (s->spelling == SPELLING_INTERVAL) {
        judge_interval(w);
    } else if (s->spelling != SPELLING_BOOLEAN) {
        judge_time(w);
    }
}

/* Whether the key has a storage class that an equality may find, apart from `other`. */
static bool judge_tag(const struct key_walk *w)
{
    static const uint8_t text = ORDERED_TAG_TEXT, blob = ORDERED_TAG_BYTES;
    const struct spelled_search *s = w->search;
    const bool is_boolean = s->spelling == SPELLING_BOOLEAN;

    rule_out(w, 0);
    if (s->other_size && allow_suffix(w, 0, s->other, s->other_size)) return false;
    if (is_boolean && allow_suffix(w, 0, &blob, 1)) return false;
    return (is_boolean || s->lower.is_known) && allow_suffix(w, 0, &text, 1);
}

void sdb__spelled_judge(const struct spelled_search *s, sdb_slice key, bool ascends,
                        struct spelled_move *out)
{
    const uint8_t *bytes = key.data, *nul = memchr(key.data, 0, key.size);
    const struct key_walk w = {s, bytes, key.size, nul ? (size_t)(nul - bytes) : key.size, ascends,
                               out};

    assert(key.size <= SPELLED_KEY_MAX);
    out->verdict = SPELLED_TAKE;
    if (s->takes_all || !key.size) return;
    if (!s->is_equality && is_numeric(s->spelling))
        judge_number_range(&w);
    else if (s->is_equality ? judge_tag(&w) : *bytes == ORDERED_TAG_TEXT)
        judge_text(&w);
    else if (!s->is_equality && *bytes == *s->other)
        rule_out(&w, 1);
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parse_time.c: dates and timestamps.
 *
 *     2024-01-31   2024/01/31   31.01.2024   1/31/24   31 Jan 2024   31-JAN-24   January 31, 2024
 *     31. 1. 2024  2024. 01. 31.
 *
 * A time may follow after a T or a space: 7:30, 07:30:15.25, 7:30 PM, with Z, UTC or an offset.
 */
#include "engine/formats/tabular/cell_parse.h"

#include <string.h>

#include "engine/base/ascii.h"
#include "engine/text/calendar.h"

enum { DATE_BYTES = 10, TIMESTAMP_BYTES = 19, FRACTION_DIGITS_MAX = 9 };

struct cursor {
    const char *at, *end;
};

struct date {
    unsigned year, month, day;
};

static bool take(struct cursor *c, char wanted)
{
    if (c->at == c->end || *c->at != wanted) return false;
    c->at++;
    return true;
}

static INLINE bool take_word(struct cursor *c, const char *word)
{
    const size_t size = strlen(word);

    if ((size_t)(c->end - c->at) < size || ascii_to_lower(*c->at) != ascii_to_lower(*word) ||
        ascii_ncasecmp(c->at, word, size) != 0)
        return false;
    c->at += size;
    return true;
}

/* Reads up to `max` digits. Returns how many there were. */
static unsigned take_number(struct cursor *c, unsigned max, uint16_t *out)
{
    unsigned count = 0;

    for (*out = 0; count < max && c->at < c->end && ascii_is_digit(*c->at); count++)
        *out = (uint16_t)(*out * 10 + (*c->at++ - '0'));
    return count;
}

/* An English, German or French month, or three or more letters of one. Returns 1 to 12, or 0. */
static uint16_t take_month(struct cursor *c)
{
    static const char *const names[][12] = {
        {"january", "february", "march", "april", "may", "june", "july", "august", "september",
         "october", "november", "december"},
        {"januar", "februar", "märz", "april", "mai", "juni", "juli", "august", "september",
         "oktober", "november", "dezember"},
        {"janvier", "février", "mars", "avril", "mai", "juin", "juillet", "août", "septembre",
         "octobre", "novembre", "décembre"}};
    const char *from = c->at;
    size_t size;

    while (c->at < c->end && (ascii_is_alpha(*c->at) || (unsigned char)*c->at > 127)) c->at++;
    size = (size_t)(c->at - from);
    (void)take(c, '.');
    /* A day or a year follows, so most words need no comparison. */
    if (c->end - c->at < 2 || !(ascii_is_digit(c->at[0]) || ascii_is_digit(c->at[1]))) return 0;
    if (size < 3 || (size == 3 && ascii_ncasecmp(from, "jui", 3) == 0)) return 0;
    for (size_t language = 0; language < sizeof names / sizeof *names; language++)
        for (uint16_t month = 0; month < 12; month++)
            if (ascii_ncasecmp(from, names[language][month], size) == 0) return month + 1;
    return 0;
}

static inline bool exists(struct date d)
{
    static const uint8_t days[] = {31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};

    if (d.month - 1 >= 12 || d.day - 1 >= days[d.month - 1]) return false;
    return d.month != 2 || d.day < 29 || (d.year % 4 == 0 && (d.year % 100 || d.year % 400 == 0));
}

static struct date date_of(const struct moment *m, unsigned order_and_century)
{
    const unsigned order = order_and_century & ORDER_ANY;
    const unsigned pivot =
        order_and_century & ORDER_IN_1900 ? UNSURE_YEAR_FIRST : UNSURE_YEAR_LAST + 1;
    const uint16_t *f = m->fields;
    struct date d = {f[0], f[1], f[2]};

    if (m->traits & MOMENT_ORDERED && order != ORDER_YMD)
        d = order == ORDER_DMY ? (struct date){f[2], f[1], f[0]} : (struct date){f[2], f[0], f[1]};
    if (m->traits & MOMENT_SHORT_YEAR) d.year += d.year < pivot ? 2000 : 1900;
    return d;
}

static void note_unsure_century(struct moment *m)
{
    for (unsigned order = ORDER_DMY; order <= ORDER_YMD; order *= 2)
        if (date_of(m, order).year != date_of(m, order | ORDER_IN_1900).year)
            m->unsure |= (uint8_t)order;
}

/* The fields are the year, month and day. */
static bool accept_unordered(struct moment *m)
{
    m->orders = ORDER_ANY;
    return exists(date_of(m, ORDER_YMD));
}

/* The year that ends a date with a month name. */
static bool take_last_year(struct cursor *c, uint16_t month, uint16_t day, struct moment *m)
{
    const unsigned digits = take_number(c, 4, &m->fields[0]);

    m->fields[1] = month;
    m->fields[2] = day;
    if (digits == 2) m->traits |= MOMENT_SHORT_YEAR;
    return (digits == 2 || digits == 4) && accept_unordered(m);
}

/* Three numbers, of which the first is not a four-digit year. */
static bool accept_ordered(struct moment *m, const unsigned digits[3], char mark,
                           unsigned preferred)
{
    const bool is_padded = digits[0] == 2 && digits[1] == 2;
    unsigned orders = ORDER_DMY | ORDER_MDY;

    /* 1.2.10 is a version. */
    if (digits[2] != 4 && (digits[2] != 2 || (mark != '/' && !is_padded && !preferred)))
        return false;
    if (digits[2] == 2) m->traits |= MOMENT_SHORT_YEAR;
    if (digits[2] == 2 && digits[0] == 2 && (mark == '-' || preferred == ORDER_YMD))
        orders |= ORDER_YMD;
    if (m->fields[0] == m->fields[1] && !(orders & ORDER_YMD)) {
        m->fields[0] = m->fields[2];
        m->fields[2] = m->fields[1];
        return accept_unordered(m);
    }
    m->traits |= MOMENT_ORDERED | (mark == '.' ? 0 : MOMENT_NOT_DOTTED);
    for (unsigned order = ORDER_DMY; order <= ORDER_YMD; order *= 2)
        if (orders & order && exists(date_of(m, order))) m->orders |= (uint8_t)order;
    return m->orders != 0;
}

static bool take_date(struct cursor *c, unsigned preferred, struct moment *m)
{
    unsigned digits[3] = {take_number(c, 4, &m->fields[0])};
    uint16_t month, day = m->fields[0];
    bool is_spaced, has_final_dot;
    char mark;

    if (!digits[0]) {
        month = take_month(c);
        if (!month || !take(c, ' ') || !take_number(c, 2, &day)) return false;
        (void)take(c, ',');
        return take(c, ' ') && take_last_year(c, month, day, m);
    }
    if (c->end - c->at < 2 || !*c->at || !strchr("-/. ", *c->at) || digits[0] == 3) return false;
    mark = *c->at++;
    is_spaced = mark == '.' && take(c, ' ');
    if (c->at < c->end && ascii_is_alpha(*c->at) && digits[0] <= 2) {
        if (is_spaced) mark = ' ';
        month = take_month(c);
        return month && (mark == '.' || take(c, mark)) && take_last_year(c, month, day, m);
    }
    digits[1] = take_number(c, 2, &m->fields[1]);
    if (mark == ' ' || !digits[1] || !take(c, mark)) return false;
    is_spaced |= mark == '.' && take(c, ' ');
    digits[2] = take_number(c, digits[0] == 4 ? 2 : 4, &m->fields[2]);
    /* 1.2.10. is the number of a section. */
    has_final_dot = mark == '.' && (digits[0] == 4 || digits[2] == 4) && take(c, '.');
    if (digits[0] < 4) return accept_ordered(m, digits, mark, preferred);
    /* 2024.1.2 is a version, too. */
    return (mark != '.' || digits[1] + digits[2] == 4 || is_spaced || has_final_dot) &&
           accept_unordered(m);
}

static bool take_offset(struct cursor *c, struct moment *m)
{
    uint16_t hours = 0, minutes = 0;
    bool is_named, is_west;

    if (c->at == c->end) {
        m->traits |= MOMENT_LOCAL;
        return true;
    }
    m->traits |= MOMENT_ZONED;
    is_named = take_word(c, "Z") || take_word(c, "UTC") || take_word(c, "GMT");
    is_west = take(c, '-');
    if (!is_west && !take(c, '+')) return is_named;
    if (take_number(c, 2, &hours) != 2) return false;
    if ((take(c, ':') || c->at < c->end) && take_number(c, 2, &minutes) != 2) return false;
    m->offset_minutes = (int16_t)((hours * 60 + minutes) * (is_west ? -1 : 1));
    return hours < 24 && minutes < 60;
}

/* What follows the seconds, or the minutes if there are none. */
static bool take_time_rest(struct cursor *c, unsigned hour, unsigned minute, unsigned second,
                           struct moment *m)
{
    bool is_pm;

    if (m->is_clock && (take(c, '.') || take(c, ','))) {
        for (m->fraction = c->at; c->at < c->end && ascii_is_digit(*c->at);) c->at++;
        if (c->at == m->fraction || c->at - m->fraction > FRACTION_DIGITS_MAX) return false;
        m->fraction_size = (uint8_t)(c->at - m->fraction);
    }
    (void)(take(c, ' ') || take_word(c, "\xe2\x80\xaf")); /* narrow no-break space */
    is_pm = take_word(c, "PM");
    if (is_pm || take_word(c, "AM")) {
        if (hour < 1 || hour > 12) return false;
        hour = hour % 12 + (is_pm ? 12 : 0);
        m->is_clock = true;
        (void)take(c, ' ');
    }
    m->hour = (uint8_t)hour;
    m->minute = (uint8_t)minute;
    m->second = (uint8_t)second;
    m->traits |= MOMENT_TIME;
    return hour < 24 && minute < 60 && second < 60 && take_offset(c, m);
}

static bool take_time(struct cursor *c, struct moment *m)
{
    uint16_t hour, minute, second = 0;

    if (!take_number(c, 2, &hour) || !take(c, ':') || take_number(c, 2, &minute) != 2) return false;
    m->is_clock = take(c, ':');
    if (m->is_clock && take_number(c, 2, &second) != 2) return false;
    return take_time_rest(c, hour, minute, second, m);
}

/* ISO 8601 with fields of full width, as in 2024-01-31 or 2024-01-31T23:59:00.25Z. */
static INLINE bool parse_iso_form(const char *text, size_t size, struct moment *m)
{
    unsigned date[3], hour, minute, second;
    struct cursor rest;
    uint64_t pairs;

    if (!calendar_read_date(text, date)) return false;
    *m = (struct moment){.fields = {(uint16_t)date[0], (uint16_t)date[1], (uint16_t)date[2]},
                         .orders = ORDER_ANY};
    if (size == DATE_BYTES) return true;
    if ((text[10] != ' ' && text[10] != 'T') || !calendar_match(text + 11, "00:00:00", &pairs))
        return false;
    hour = (uint8_t)pairs;
    minute = (uint8_t)(pairs >> 24);
    second = (uint8_t)(pairs >> 48);
    if (size == TIMESTAMP_BYTES && text[10] == ' ') { /* as SQL stores it */
        m->traits = MOMENT_TIME | MOMENT_LOCAL;
        m->hour = (uint8_t)hour;
        m->minute = (uint8_t)minute;
        m->second = (uint8_t)second;
        return hour < 24 && minute < 60 && second < 60;
    }
    m->traits = MOMENT_RESPELLED;
    m->is_clock = true;
    rest = (struct cursor){text + TIMESTAMP_BYTES, text + size};
    return take_time_rest(&rest, hour, minute, second, m) && rest.at == rest.end;
}

static APART bool parse_any_moment(const char *text, size_t size, unsigned preferred,
                                   struct moment *out)
{
    struct cursor c = {text, text + size};

    *out = (struct moment){.traits = MOMENT_RESPELLED};
    if (!take_date(&c, preferred, out)) return false;
    if (out->traits & MOMENT_SHORT_YEAR) note_unsure_century(out);
    if (c.at == c.end) return true;
    (void)take(&c, ',');
    if (!take(&c, 'T') && !take(&c, ' ')) return false;
    (void)take(&c, ' ');
    return take_time(&c, out) && c.at == c.end;
}

/* An offset can move the first or last day of the calendar out of it. */
static APART bool stays_in_calendar(const struct moment *m)
{
    char written[MOMENT_TEXT_MAX];

    return sdb__moment_write(m, m->orders & -m->orders, true, written) != 0;
}

bool sdb__moment_parse(const char *text, size_t size, unsigned preferred, struct moment *out)
{
    enum { SHORTEST = 6, LONGEST = 64 };

    if (size < SHORTEST || size > LONGEST) return false;
    if (!((size == DATE_BYTES || size >= TIMESTAMP_BYTES) && parse_iso_form(text, size, out)) &&
        !parse_any_moment(text, size, preferred, out))
        return false;
    return !out->offset_minutes || stays_in_calendar(out);
}

static void put_two_digits(char *to, unsigned value, char after)
{
    to[0] = (char)('0' + value / 10);
    to[1] = (char)('0' + value % 10);
    to[2] = after;
}

size_t sdb__moment_write(const struct moment *m, unsigned order, bool has_time,
                         char to[MOMENT_TEXT_MAX])
{
    enum { DAY_MINUTES = 24 * 60 };
    struct date d = date_of(m, order);
    int minutes = m->hour * 60 + m->minute - m->offset_minutes;

    if (minutes < 0 || minutes >= DAY_MINUTES) {
        const int days = minutes < 0 ? -1 : minutes / DAY_MINUTES; /* an offset is below a day */
        const struct calendar_date utc = calendar_date_of(days_of(d.year, d.month, d.day) + days);

        if (utc.year < 0 || utc.year > 9999) return 0;
        d = (struct date){(unsigned)utc.year, (unsigned)utc.month, (unsigned)utc.day};
        minutes -= days * DAY_MINUTES;
    }
    put_two_digits(to, d.year / 100, 0);
    put_two_digits(to + 2, d.year % 100, '-');
    put_two_digits(to + 5, d.month, '-');
    put_two_digits(to + 8, d.day, ' ');
    if (!has_time) return DATE_BYTES;
    put_two_digits(to + 11, (unsigned)minutes / 60, ':');
    put_two_digits(to + 14, (unsigned)minutes % 60, ':');
    put_two_digits(to + 17, m->second, '.');
    if (!m->fraction_size) return TIMESTAMP_BYTES;
    memcpy(to + TIMESTAMP_BYTES + 1, m->fraction, m->fraction_size);
    return TIMESTAMP_BYTES + 1u + m->fraction_size;
}

bool sdb__clock_parse(const char *text, size_t size, struct moment *out)
{
    static const char end_of_day[] = "24:00:00";
    struct cursor c = {text, text + size};

    *out = (struct moment){.hour = 24, .is_clock = true};
    if (size == strlen(end_of_day) && memcmp(text, end_of_day, size) == 0) return true;
    return take_time(&c, out) && c.at == c.end;
}

size_t sdb__clock_write(const struct moment *m, char to[MOMENT_TEXT_MAX])
{
    enum { CLOCK_BYTES = 8 };

    put_two_digits(to, m->hour, ':');
    put_two_digits(to + 3, m->minute, ':');
    put_two_digits(to + 6, m->second, '.');
    if (!m->fraction_size) return CLOCK_BYTES;
    memcpy(to + CLOCK_BYTES + 1, m->fraction, m->fraction_size);
    return CLOCK_BYTES + 1u + m->fraction_size;
}

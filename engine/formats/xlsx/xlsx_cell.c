/* SPDX-License-Identifier: Apache-2.0 */
/* xlsx_cell.c: number formats, serial dates and escaped strings, as ECMA-376 defines them. */
#include "engine/formats/xlsx/xlsx_cell.h"

#include <math.h>

#include "engine/base/ascii.h"
#include "engine/text/calendar.h"
#include "engine/text/datetime.h"
#include "engine/text/hex.h"
#include "engine/text/timestamp.h"
#include "engine/text/utf8.h"
#include "engine/value/value.h"

enum { SHEET_DAY_MS = 86400000, SERIAL_DAYS_MAX = 10000000 };

enum xlsx_form sdb__xlsx_builtin_form(uint64_t format_id)
{
    /* 27 to 36 and 50 to 58 are East Asian, and 71 to 81 are Thai. */
    static const struct {
        uint8_t first, last, form;
    } ranges[] = {{14, 17, XLSX_DATE}, {18, 21, XLSX_TIME}, {22, 22, XLSX_TIMESTAMP},
                  {27, 31, XLSX_DATE}, {32, 33, XLSX_TIME}, {34, 36, XLSX_DATE},
                  {45, 47, XLSX_TIME}, {50, 58, XLSX_DATE}, {71, 74, XLSX_DATE},
                  {75, 76, XLSX_TIME}, {77, 77, XLSX_TIMESTAMP}, {78, 80, XLSX_TIME},
                  {81, 81, XLSX_DATE}, {49, 49, XLSX_TEXT}};

    for (size_t i = 0; i < sizeof ranges / sizeof *ranges; i++)
        if (format_id >= ranges[i].first && format_id <= ranges[i].last) return ranges[i].form;
    return XLSX_NUMBER;
}

/* An m is a minute beside hours or seconds, and otherwise a month. */
enum xlsx_form sdb__xlsx_custom_form(const char *code)
{
    bool has_date = false, has_time = false, has_m = false;

    for (const char *at = code; at && *at && *at != ';'; at = at ? at + 1 : NULL) {
        const int letter = ascii_to_lower(*at);

        /* As in 0.0 days: only a fraction of seconds has digits. */
        if (strchr("0#?", letter) && !has_time && !has_date) return XLSX_NUMBER;
        has_date |= letter == 'y' || letter == 'd';
        has_time |= letter == 'h' || letter == 's';
        has_m |= letter == 'm';
        if (letter == '[') { /* a colour, a locale, or elapsed time such as [h] */
            has_time |= at[1] != ']' && at[1 + strspn(at + 1, "hmsHMS")] == ']';
            at = strchr(at, ']');
        } else if (letter == '"') {
            at = strchr(at + 1, '"');
        } else if (strchr("\\_*", letter) && at[1]) {
            at++;
        }
    }
    if (has_time) return has_date ? XLSX_TIMESTAMP : XLSX_TIME;
    return has_date || has_m ? XLSX_DATE : XLSX_NUMBER;
}

static void write_clock(struct text_writer *out, int64_t ms)
{
    if (ms < 0) {
        write_text(out, "-");
        ms = -ms;
    }
    sdb__write_format(out, "%02d:%02d:%02d", (int)(ms / 3600000), (int)(ms / 60000 % 60),
                      (int)(ms / 1000 % 60));
    if (ms % 1000) sdb__write_format(out, ".%03d", (int)(ms % 1000));
}

/* Excel counts a February 29 in 1900, which is day 60. Negative days are as in LibreOffice. */
static bool write_serial(struct text_writer *out, int64_t ms, enum xlsx_form form,
                         bool counts_from_1904)
{
    enum { MISSING_LEAP_DAY = 60, DURATION_DAYS_MAX = 10000 };
    const int64_t day = ms / SHEET_DAY_MS - (ms % SHEET_DAY_MS < 0);
    const bool precedes_leap_day = day >= 0 && day < MISSING_LEAP_DAY;
    const int64_t first = counts_from_1904 ? days_of(1904, 1, 1)
                                           : days_of(1899, 12, 30) + precedes_leap_day;
    const struct calendar_date date = calendar_date_of(first + day);

    if (form == XLSX_TIME ? day < DURATION_DAYS_MAX : !day && !counts_from_1904) {
        write_text(out, "\"");
        write_clock(out, ms);
    } else {
        if ((day == MISSING_LEAP_DAY && !counts_from_1904) || date.year > 9999 || date.year < 1)
            return false;
        sdb__write_format(out, "\"%04d-%02d-%02d", (int)date.year, date.month, date.day);
        if (form != XLSX_DATE || ms % SHEET_DAY_MS) {
            write_text(out, " ");
            write_clock(out, ms - day * SHEET_DAY_MS);
        }
    }
    write_text(out, "\"");
    return true;
}

void sdb__xlsx_write_number(struct text_writer *out, double number, enum xlsx_form form,
                            bool counts_from_1904)
{
    if (form != XLSX_NUMBER && form != XLSX_TEXT && fabs(number) < SERIAL_DAYS_MAX &&
        write_serial(out, llround(number * SHEET_DAY_MS), form, counts_from_1904))
        return;
    if (fabs(number) <= 0x1p53 && number == trunc(number))
        sdb__write_int(out, (int64_t)number);
    else
        sdb__write_real(out, number);
}

/* Reads [-]P[nD][T[nH][nM][n.nS]]. Years and months have no fixed length, and do not match. */
static bool parse_iso_duration(const char *text, int64_t *out_ms)
{
    static const struct {
        char letter;
        int ms;
    } units[] = {{'D', SHEET_DAY_MS}, {'H', 3600000}, {'M', 60000}, {'S', 1000}};
    const char *at = text + (*text == '-');
    bool has_amount = false;
    double ms = 0;

    if (*at++ != 'P') return false;
    for (size_t i = 0; i < sizeof units / sizeof *units && *at; i++) {
        struct value amount;
        size_t size;

        if (units[i].letter == 'H' && *at++ != 'T') return false;
        size = strspn(at, "0123456789.");
        if (at[size] != units[i].letter) continue;
        if (sdb__numeral_read(at, size, &amount) != NUMERAL_WHOLE) return false;
        ms += sdb__value_double(&amount) * units[i].ms;
        has_amount = true;
        at += size + 1;
    }
    if (*at || !has_amount || ms / SHEET_DAY_MS >= SERIAL_DAYS_MAX) return false;
    *out_ms = llround(*text == '-' ? -ms : ms);
    return true;
}

/* Digits beyond nanoseconds are the error of a serial number, so they are rounded like one. */
void sdb__xlsx_write_iso_time(struct text_writer *out, const char *text)
{
    enum { NANOSECOND_DIGITS = 9, MILLISECOND_NS = 1000000 };
    const char *point = strchr(text, '.');
    char date[DATETIME_TEXT_MAX];
    struct timestamp stamp;
    struct datetime t;
    int64_t ms = 0;

    if (parse_iso_duration(text, &ms)) {
        write_clock(out, ms);
        return;
    }
    if (point && strspn(point + 1, "0123456789") > NANOSECOND_DIGITS) {
        if (!point[1 + strspn(point + 1, "0123456789")] &&
            sdb__time_of_day_parse(text, (size_t)(point + 1 - text) + NANOSECOND_DIGITS, &t)) {
            write_clock(out, t.seconds * 1000 + (t.nanos + MILLISECOND_NS / 2) / MILLISECOND_NS);
            return;
        }
        if (sdb__timestamp_parse(text, strlen(text), TIMESTAMP_LENIENT, &stamp)) {
            ms = (stamp.nanoseconds + MILLISECOND_NS / 2) / MILLISECOND_NS;
            t = (struct datetime){stamp.seconds + ms / 1000, (int32_t)(ms % 1000 * MILLISECOND_NS)};
            if (datetime_in_range(t)) {
                sdb__write_bytes(out, date, sdb__datetime_write(t, date));
                if (stamp.has_offset) write_text(out, "Z");
                return;
            }
        }
    }
    sdb__xlsx_write_text(out, text);
}

enum { XLSX_ESCAPE_BYTES = sizeof "_x000D_" - 1 };

/* The UTF-16 unit of the escape at `text`, or -1. */
static int escaped_unit(const char *text)
{
    uint8_t bytes[2];

    if (strncmp(text, "_x", 2) != 0) return -1;
    for (int i = 2; i < 6; i++)
        if (!ascii_is_xdigit(text[i])) return -1;
    hex_decode(text + 2, 4, bytes);
    return text[6] == '_' ? bytes[0] << 8 | bytes[1] : -1;
}

void sdb__xlsx_write_text(struct text_writer *out, const char *text)
{
    for (;;) {
        const size_t plain = strcspn(text, "_\"");
        uint8_t bytes[4];
        int code, low;

        sdb__write_bytes(out, text, plain);
        text += plain;
        if (!*text) return;
        code = escaped_unit(text);
        low = code >= 0xd800 && code < 0xdc00 ? escaped_unit(text + XLSX_ESCAPE_BYTES) : -1;
        if (low >= 0xdc00 && low < 0xe000) {
            code = 0x10000 + ((code - 0xd800) << 10) + low - 0xdc00;
            text += XLSX_ESCAPE_BYTES;
        }
        if (code < 0 || (code >= 0xd800 && code < 0xe000))
            code = (unsigned char)*text++;
        else
            text += XLSX_ESCAPE_BYTES;
        if (code == '"') write_text(out, "\"");
        sdb__write_bytes(out, bytes, utf8_put(bytes, (uint32_t)code));
    }
}

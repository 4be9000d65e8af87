/* SPDX-License-Identifier: Apache-2.0 */
/* strict.c */
#include "sql-lite-frontend/schema/strict.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sdb/id.h>

#include "engine/base/ascii.h"
#include "engine/base/decimal.h"
#include "engine/base/status.h"
#include "engine/text/calendar.h"
#include "engine/text/datetime.h"
#include "engine/text/timestamp.h"
#include "sql-lite-frontend/parse/token.h"
#include "sql-lite-frontend/schema/nested_type.h"

enum { DATE_SIZE = 10, MINUTE_SIZE = 16, SECOND_SIZE = 19, TIMESTAMP_MOST = 29 };

static sdb_status take_boolean(struct strict type, struct arena *arena, struct value *v)
{
    (void)type;
    (void)arena;
    return v->i == 0 || v->i == 1 ? SDB_OK : SDB_END;
}

static int two_digits(const uint8_t *text)
{
    return 10 * (text[0] - '0') + text[1] - '0';
}

static sdb_status take_date(struct strict type, struct arena *arena, struct value *v)
{
    struct timestamp time;

    (void)type;
    (void)arena;
    if (!sdb__timestamp_parse(v->data, v->size, TIMESTAMP_EXACT, &time)) return SDB_END;
    /* A date plus an interval is a timestamp, which loses nothing if it is at midnight. */
    if (v->size != DATE_SIZE && (!time.has_seconds || time.offset_s || time.nanoseconds ||
                                 time.seconds % DATETIME_DAY_S))
        return SDB_END;
    v->size = DATE_SIZE;
    return SDB_OK;
}

int32_t sdb__strict_days(const uint8_t *text)
{
    return (int32_t)days_of(100 * two_digits(text) + two_digits(text + 2), two_digits(text + 5),
                            two_digits(text + 8));
}

int32_t sdb__strict_seconds(const uint8_t *text)
{
    return 3600 * two_digits(text + 11) + 60 * two_digits(text + 14) + two_digits(text + 17);
}

/* Has a TIMESTAMP be so many minutes earlier. False: its year is none of four digits then. */
static bool move_back(char *text, int minutes)
{
    const uint8_t *own = (const uint8_t *)text;
    const struct datetime at = {.seconds = sdb__strict_days(own) * INT64_C(86400) +
                                           sdb__strict_seconds(own) - 60 * minutes};
    char moved[DATETIME_TEXT_MAX];

    if (!datetime_in_range(at)) return false;
    (void)sdb__datetime_write(at, moved);
    memcpy(text, moved, MINUTE_SIZE);
    return true;
}

static sdb_status take_timestamp(struct strict type, struct arena *arena, struct value *v)
{
    const uint8_t *text = v->data;
    uint32_t size = v->size;
    struct timestamp time;
    char *own;

    (void)type;
    if (!sdb__timestamp_parse(text, size, TIMESTAMP_EXACT, &time)) return SDB_END;
    if (size > DATE_SIZE) size = time.has_seconds ? SECOND_SIZE : MINUTE_SIZE;
    if (time.fraction_digits) size += 1 + (uint32_t)time.fraction_digits;
    own = sdb__arena_alloc(arena, TIMESTAMP_MOST);
    if (!own) return SDB_NOMEM;
    memcpy(own + DATE_SIZE, " 00:00:00", SECOND_SIZE - DATE_SIZE);
    memcpy(own, text, size);
    own[DATE_SIZE] = ' ';
    if (time.offset_s && !move_back(own, (int)(time.offset_s / 60))) return SDB_END;
    *v = value_text(own, size < SECOND_SIZE ? SECOND_SIZE : size);
    return SDB_OK;
}

sdb_status sdb__strict_write_time(struct arena *arena, enum strict_type type, struct datetime t,
                                  struct value *out)
{
    char *text = sdb__arena_alloc(arena, DATETIME_TEXT_MAX);
    size_t size;

    if (!text) return SDB_NOMEM;
    size = type == STRICT_DATE   ? sdb__date_write(t, text)
           : type == STRICT_TIME ? sdb__time_of_day_write(t, text) : sdb__datetime_write(t, text);
    for (const char *zone = "+00"; type == STRICT_TIMESTAMPTZ && *zone;) text[size++] = *zone++;
    *out = value_text(text, size);
    return SDB_OK;
}

static sdb_status take_instant(struct strict type, struct arena *arena, struct value *v)
{
    struct timestamp time;
    struct datetime t;

    if (!sdb__timestamp_parse(v->data, v->size, TIMESTAMP_EXACT, &time)) return SDB_END;
    t = (struct datetime){time.seconds, (int32_t)time.nanoseconds};
    return datetime_in_range(t) ? sdb__strict_write_time(arena, type.type, t, v) : SDB_END;
}

static sdb_status take_time_of_day(struct strict type, struct arena *arena, struct value *v)
{
    struct datetime t;

    if (!sdb__time_of_day_parse(v->data, v->size, &t)) return SDB_END;
    return sdb__strict_write_time(arena, type.type, t, v);
}

static sdb_status take_interval(struct strict type, struct arena *arena, struct value *v)
{
    char *text = sdb__arena_alloc(arena, INTERVAL_TEXT_MAX);
    struct interval span;

    (void)type;
    if (!text) return SDB_NOMEM;
    if (!sdb__interval_parse(v->data, v->size, &span)) return SDB_END;
    *v = value_text(text, sdb__interval_write(span, text));
    return SDB_OK;
}

static sdb_status take_uuid(struct strict type, struct arena *arena, struct value *v)
{
    char *text = sdb__arena_alloc(arena, SDB_UUID_TEXT);
    sdb_status status = SDB_OK;
    sdb_id id;

    (void)type;
    if (!text) return SDB_NOMEM;
    if (v->type == VALUE_BLOB && v->size != sizeof id.bytes) return SDB_END;
    if (v->type == VALUE_BLOB)
        memcpy(id.bytes, v->data, sizeof id.bytes);
    else
        ASIDE(status = sdb_uuid_parse((const char *)v->data, v->size, &id));
    if (status != SDB_OK) return SDB_END;
    sdb_uuid_text(&id, text);
    *v = value_text(text, SDB_UUID_TEXT - 1);
    return SDB_OK;
}

static sdb_status take_decimal(struct strict type, struct arena *arena, struct value *v)
{
    struct decimal d;
    char *text;

    if (!sdb__decimal_read(v->data, v->size, &d)) return SDB_END;
    if (type.precision && !sdb__decimal_fit(&d, type.precision, type.places)) return SDB_END;
    text = sdb__arena_alloc(arena, DECIMAL_TEXT);
    if (!text) return SDB_NOMEM;
    *v = value_text(text, sdb__decimal_write(&d, text));
    return SDB_OK;
}

/* By enum strict_type. */
static const struct {
    const char *name;
    enum affinity affinity;
    uint8_t fits, fits_too; /* enum value_type */
    sdb_status (*take)(struct strict type, struct arena *arena, struct value *v);
} types[] = {
    {"", AFFINITY_NONE, 0, 0, NULL},
    {"INT", AFFINITY_INTEGER, VALUE_INT, VALUE_INT, NULL},
    {"INTEGER", AFFINITY_INTEGER, VALUE_INT, VALUE_INT, NULL},
    {"REAL", AFFINITY_REAL, VALUE_REAL, VALUE_REAL, NULL},
    {"TEXT", AFFINITY_TEXT, VALUE_TEXT, VALUE_TEXT, NULL},
    {"BLOB", AFFINITY_BLOB, VALUE_BLOB, VALUE_BLOB, NULL},
    {"ANY", AFFINITY_BLOB, 0, 0, NULL},
    {"BOOLEAN", AFFINITY_INTEGER, VALUE_INT, VALUE_INT, take_boolean},
    {"DATE", AFFINITY_TEXT, VALUE_TEXT, VALUE_TEXT, take_date},
    {"TIMESTAMP", AFFINITY_TEXT, VALUE_TEXT, VALUE_TEXT, take_timestamp},
    {"DECIMAL", AFFINITY_TEXT, VALUE_TEXT, VALUE_TEXT, take_decimal},
    {"UUID", AFFINITY_TEXT, VALUE_TEXT, VALUE_BLOB, take_uuid},
    {"JSON", AFFINITY_TEXT, VALUE_TEXT, VALUE_TEXT, NULL},
    {"TIME", AFFINITY_TEXT, VALUE_TEXT, VALUE_TEXT, take_time_of_day},
    {"TIMESTAMPTZ", AFFINITY_TEXT, VALUE_TEXT, VALUE_TEXT, take_instant},
    {"INTERVAL", AFFINITY_TEXT, VALUE_TEXT, VALUE_TEXT, take_interval},
    {"LIST", AFFINITY_TEXT, VALUE_TEXT, VALUE_TEXT, NULL},
    {"STRUCT", AFFINITY_TEXT, VALUE_TEXT, VALUE_TEXT, NULL}};

/* (10, 2) or (10), behind DECIMAL. */
static bool read_digits(const char *text, struct strict *out)
{
    int precision, places = 0, end = 0, end_short = 0;

    if (sscanf(text, " ( %3d , %3d ) %n", &precision, &places, &end) < 2 &&
        sscanf(text, " ( %3d ) %n", &precision, &end_short) < 1)
        return false;
    end = end ? end : end_short;
    out->precision = (uint8_t)precision;
    out->places = (uint8_t)places;
    return end && !text[end] && precision >= 1 && precision <= STRICT_PRECISION_MAX &&
           places >= 0 && places <= precision;
}

/* Whether `name` is `words` up to its parenthesis, ignoring case and white space. */
static bool spells_type(const char *name, const char *words)
{
    for (; *name && *name != '('; name++)
        if (!ascii_is_space(*name) && ascii_to_upper(*name) != *words++) return false;
    return !*words;
}

bool sdb__strict_find(const char *name, struct strict *out)
{
    size_t size = strcspn(name, " (");

    *out = (struct strict){0};
    for (uint8_t i = 1; i < STRICT_LIST; i++)
        if (strlen(types[i].name) == size && ascii_ncasecmp(name, types[i].name, size) == 0)
            out->type = i;
    if (!out->type || !name[size]) return out->type;
    if (out->type != STRICT_DECIMAL && !strchr(name, '(')) {
        if (spells_type(name, "TIMESTAMPWITHTIMEZONE")) out->type = STRICT_TIMESTAMPTZ;
        return spells_type(name + size, "WITHOUTTIMEZONE")
                   ? out->type == STRICT_TIMESTAMP || out->type == STRICT_TIME
                   : spells_type(name, "TIMESTAMPWITHTIMEZONE");
    }
    return types[out->type].take == take_decimal && read_digits(name + size, out);
}

bool sdb__strict_find_alias(const char *name, struct strict *out)
{
    static const struct {
        const char *name;
        uint8_t type;
    } aliases[] = {
        {"BIGINT", STRICT_INTEGER},  {"SMALLINT", STRICT_INTEGER}, {"TINYINT", STRICT_INTEGER},
        {"HUGEINT", STRICT_INTEGER}, {"INT2", STRICT_INTEGER},     {"INT4", STRICT_INTEGER},
        {"INT8", STRICT_INTEGER},    {"INT64", STRICT_INTEGER},    {"DOUBLE", STRICT_REAL},
        {"FLOAT", STRICT_REAL},      {"FLOAT4", STRICT_REAL},      {"DOUBLEPRECISION", STRICT_REAL},
        {"FLOAT8", STRICT_REAL},     {"VARCHAR", STRICT_TEXT},     {"CHAR", STRICT_TEXT},
        {"STRING", STRICT_TEXT},     {"BYTEA", STRICT_BLOB},       {"BOOL", STRICT_BOOLEAN},
        {"NUMERIC", STRICT_DECIMAL}, {"JSONB", STRICT_JSON},       {"DATETIME", STRICT_TIMESTAMP},
        {"CHARACTERVARYING", STRICT_TEXT}};
    const char *digits = strchr(name, '(');

    if (sdb__strict_find(name, out)) return true;
    for (size_t i = 0; i < sizeof aliases / sizeof *aliases; i++) {
        if (!spells_type(name, aliases[i].name)) continue;
        *out = strict_of(aliases[i].type);
        return !digits || (out->type == STRICT_TEXT && !strchr(digits, '[')) ||
               (out->type == STRICT_DECIMAL && read_digits(digits, out));
    }
    return false;
}

const char *sdb__strict_base_name(struct strict type)
{
    return strict_is_nested(type) ? sdb__nested_type(type)->name : types[type.type].name;
}

const char *sdb__strict_name(struct strict type, char buffer[STRICT_NAME_MAX])
{
    if (!type.precision) return sdb__strict_base_name(type);
    (void)snprintf(buffer, STRICT_NAME_MAX, "DECIMAL(%d,%d)", type.precision, type.places);
    return buffer;
}

enum affinity sdb__strict_affinity(struct strict type)
{
    return types[type.type].affinity;
}

enum ordered_text sdb__strict_collation(struct strict type)
{
    if (strict_is_nested(type)) return ORDERED_NESTED;
    if (type.type == STRICT_INTERVAL) return ORDERED_INTERVAL;
    return types[type.type].take == take_decimal ? ORDERED_DECIMAL : ORDERED_BYTES;
}

sdb_status sdb__strict_take(struct strict type, struct arena *arena, struct value *v)
{
    if (v->type == VALUE_NULL || !types[type.type].fits) return SDB_OK;
    if (v->type != types[type.type].fits && v->type != types[type.type].fits_too) return SDB_END;
    return types[type.type].take ? types[type.type].take(type, arena, v) : SDB_OK;
}

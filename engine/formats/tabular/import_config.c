/* SPDX-License-Identifier: Apache-2.0 */
/*
 * import_config.c: parses import options from text, and words the messages that name them.
 *
 * The command line and the arguments of read_csv() share these names and values.
 */
#include "engine/formats/tabular/import_config.h"

#include <stdarg.h>
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/formats/tabular/text_decoder.h"

static const char *const encoding_names[] = {[SDB_IMPORT_UTF8] = "UTF-8", "UTF-16LE", "UTF-16BE",
                                             "Windows-1252"};

sdb_status sdb__import_configure(const sdb_import_options *given, const char *path,
                                 sdb_import_options *out)
{
    *out = (sdb_import_options){0};
    if (given && given->size < offsetof(sdb_import_options, format))
        return FAIL(SDB_INVALID, "sdb_import_options.size is not set");
    if (given) memcpy(out, given, given->size < sizeof *out ? given->size : sizeof *out);
    out->size = sizeof *out;
    if (!out->allocator) out->allocator = &sdb__mem_default;
    if (!out->name) out->name = path ? path : "standard input";
    if (!out->quote) out->quote = '"';
    if (!out->max_row_bytes) out->max_row_bytes = SDB_IMPORT_ROW_BYTES_DEFAULT;
    if (out->max_row_bytes > SDB_IMPORT_ROW_BYTES_MAX)
        return FAIL(SDB_INVALID, "the maximum row size cannot exceed 1 GiB");
    if (out->skip_footer > FOOTER_LINES_MAX)
        return FAIL(SDB_INVALID, "at most %d footer lines can be skipped", FOOTER_LINES_MAX);
    if (out->decimal && out->decimal != '.' && out->decimal != ',')
        return FAIL(SDB_INVALID, "the decimal mark must be a point or a comma");
    if ((unsigned)out->format > SDB_IMPORT_GEOJSON || (unsigned)out->codec > SDB_IMPORT_ZSTD ||
        (unsigned)out->encoding > SDB_IMPORT_WINDOWS_1252 ||
        (unsigned)out->date_order > SDB_IMPORT_YEAR_FIRST)
        return FAIL(SDB_INVALID, "sdb_import_options has an unknown format, codec, encoding or "
                    "date order");
    if (!out->encoding_name) out->encoding_name = encoding_names[out->encoding];
    if (out->century && out->century != 1900 && out->century != 2000)
        return FAIL(SDB_INVALID, "the century must be 1900 or 2000");
    if (out->escape && (out->escape == out->separator || out->escape == out->line_end ||
                        strchr("\r\n", out->escape)))
        return FAIL(SDB_INVALID, "the escape must differ from the separator and the line end");
    if (out->separator &&
        (out->separator == out->line_end || (!out->line_end && strchr("\r\n", out->separator)) ||
         (out->separator == out->quote && !(out->flags & SDB_IMPORT_NO_QUOTES))))
        return FAIL(SDB_INVALID, "the separator must differ from the quote and the line end");
    if (out->quote == out->line_end || out->quote == '\n' || out->quote == '\r')
        return FAIL(SDB_INVALID, "the quote must differ from the line end");
    return SDB_OK;
}

/* ---- options from text -------------------------------------------------------------------- */

struct choice {
    const char *word;
    int value;
};

static const struct choice formats[] = {
    {"csv", SDB_IMPORT_CSV},     {"tsv", SDB_IMPORT_CSV},     {"json", SDB_IMPORT_JSON},
    {"jsonl", SDB_IMPORT_JSON},  {"ndjson", SDB_IMPORT_JSON}, {"parquet", SDB_IMPORT_PARQUET},
    {"xlsx", SDB_IMPORT_CSV},    {"geojson", SDB_IMPORT_GEOJSON}, {NULL, 0}};
static const struct choice codecs[] = {
    {"none", SDB_IMPORT_UNCOMPRESSED}, {"gzip", SDB_IMPORT_GZIP}, {"zstd", SDB_IMPORT_ZSTD},
    {NULL, 0}};
static const struct choice centuries[] = {{"1900", 1900}, {"2000", 2000}, {NULL, 0}};
static const struct choice date_orders[] = {
    {"dmy", SDB_IMPORT_DAY_FIRST}, {"mdy", SDB_IMPORT_MONTH_FIRST}, {"ymd", SDB_IMPORT_YEAR_FIRST},
    {NULL, 0}};
static const struct choice decimals[] = {
    {"point", '.'}, {".", '.'}, {"comma", ','}, {",", ','}, {NULL, 0}};
static const struct choice line_ends[] = {
    {"any", 0}, {"lf", '\n'}, {"crlf", '\n'}, {"cr", '\r'}, {NULL, 0}};
static const struct choice truths[] = {
    {"true", 1}, {"1", 1}, {"yes", 1}, {"on", 1}, {"false", 0}, {"0", 0}, {"no", 0}, {"off", 0},
    {NULL, 0}};

/* An option that is being set. */
struct setting {
    sdb_import_options *options;
    const char *name, *value;
};

/* The caller's struct may be that of an earlier release. */
#define HAS_FIELD(options, field)                                                                  \
    ((options)->size >= offsetof(sdb_import_options, field) + sizeof (options)->field)

/* Compares names and words in any case, with '_' for '-'. */
static bool is_word(const char *text, const char *word)
{
    while (*text && (*text == '_' ? '-' : ascii_to_lower(*text)) == *word) text++, word++;
    return !*text && !*word;
}

static sdb_status refuse(const struct setting *s, const char *expected)
{
    return FAIL(SDB_INVALID, "%s%s must be %s, got %s",
                s->options->flags & SDB_IMPORT_SQL_MESSAGES ? "" : "--", s->name, expected,
                EXCERPT(s->value, strlen(s->value)));
}

static sdb_status choose(const struct setting *s, const struct choice *choices,
                         const char *expected, int *out)
{
    for (; choices->word; choices++) {
        if (!is_word(s->value, choices->word)) continue;
        *out = choices->value;
        return SDB_OK;
    }
    return refuse(s, expected);
}

static sdb_status set_character(const struct setting *s, char *out)
{
    const char *text = is_word(s->value, "tab") || strcmp(s->value, "\\t") == 0 ? "\t" : s->value;

    if (strlen(text) != 1 || (unsigned char)*text > '~' || strchr("\r\n", *text) ||
        (*text == '"' && out == &s->options->separator))
        return refuse(s, out == &s->options->separator ? "one byte (not a quote) or 'tab'"
                                                       : "one byte or 'none'");
    *out = *text;
    return SDB_OK;
}

/* Reads digits, and with `has_unit` a K, M or G after them. */
static sdb_status read_count(const struct setting *s, bool has_unit, uint64_t *out)
{
    static const char units[] = "KMG";
    const char *at = s->value, *unit;
    uint64_t count = 0;

    for (; ascii_is_digit(*at) && count < UINT64_MAX / 16; at++)
        count = count * 10 + (uint64_t)(*at - '0');
    unit = has_unit && at > s->value && *at ? strchr(units, ascii_to_upper(*at)) : NULL;
    if (unit && count <= UINT32_MAX) {
        count <<= 10 * (unit - units + 1);
        at += is_word(at + 1, "ib") || is_word(at + 1, "b") ? strlen(at) : 1;
    }
    if (at == s->value || *at || (has_unit && (!count || count > SDB_IMPORT_ROW_BYTES_MAX)))
        return refuse(s, has_unit ? "a size of at most 1G" : "a number of lines");
    *out = count;
    return SDB_OK;
}

/* SDB_NOTFOUND: the option is not a switch. */
static sdb_status set_switch(const struct setting *s)
{
    static const struct {
        const char *name;
        unsigned on, off;
    } switches[] = {{"header", SDB_IMPORT_HEADER, SDB_IMPORT_NO_HEADER},
                    {"trim", SDB_IMPORT_TRIM, SDB_IMPORT_NO_TRIM},
                    {"hive-partitioning", SDB_IMPORT_HIVE, SDB_IMPORT_NO_HIVE},
                    {"filename", SDB_IMPORT_FILENAME, 0},
                    {"nested", SDB_IMPORT_NESTED, SDB_IMPORT_NO_NESTED},
                    {"geometry", SDB_IMPORT_GEOMETRY, 0},
                    {"union-by-name", 0, 0}, /* columns are always matched by name */
                    {"all-varchar", SDB_IMPORT_ALL_VARCHAR, 0},
                    {"raw", SDB_IMPORT_RAW, 0},
                    {"pad-rows", SDB_IMPORT_RAGGED, 0},
                    {"keep-empty-rows", SDB_IMPORT_KEEP_EMPTY_ROWS, 0},
                    {"skip-empty-rows", SDB_IMPORT_SKIP_EMPTY_ROWS, 0},
                    {"keep-going", SDB_IMPORT_KEEP_GOING, 0}};
    int is_on = 0;

    for (size_t i = 0; i < sizeof switches / sizeof *switches; i++) {
        if (!is_word(s->name, switches[i].name)) continue;
        TRY(choose(s, truths, "true or false", &is_on));
        s->options->flags &= ~(switches[i].on | switches[i].off);
        s->options->flags |= is_on ? switches[i].on : switches[i].off;
        return SDB_OK;
    }
    return SDB_NOTFOUND;
}

/* SDB_NOTFOUND: the option does not take one of a list of words. */
static sdb_status set_choice(const struct setting *s)
{
    sdb_import_options *o = s->options;
    int value = 0;

    if (is_word(s->name, "format")) {
        TRY(choose(s, formats, "csv, tsv, json, jsonl, geojson, xlsx or parquet", &value));
        o->format = (sdb_import_format)value;
        if (value == SDB_IMPORT_CSV) o->likely_separator = is_word(s->value, "tsv") ? '\t' : 0;
    } else if (is_word(s->name, "decompress") || is_word(s->name, "compression")) {
        TRY(choose(s, codecs, "none, gzip or zstd", &value));
        o->codec = (sdb_import_codec)value;
    } else if (is_word(s->name, "century") && HAS_FIELD(o, century)) {
        TRY(choose(s, centuries, "1900 or 2000", &value));
        o->century = (unsigned)value;
    } else if (is_word(s->name, "date-order")) {
        TRY(choose(s, date_orders, "dmy, mdy or ymd", &value));
        o->date_order = (sdb_import_date_order)value;
    } else if (is_word(s->name, "decimal")) {
        TRY(choose(s, decimals, "point or comma", &value));
        o->decimal = (char)value;
    } else if (is_word(s->name, "line-end")) {
        TRY(choose(s, line_ends, "lf, crlf, cr or any", &value));
        o->line_end = (char)value;
    } else {
        return SDB_NOTFOUND;
    }
    return SDB_OK;
}

static sdb_status set_encoding(const struct setting *s)
{
    struct text_decoder trial = {0};

    TRY(sdb__decoder_open(&trial, s->value));
    sdb__decoder_close(&trial);
    if (HAS_FIELD(s->options, encoding_name)) {
        s->options->encoding_name = s->value;
        return SDB_OK;
    }
    for (unsigned i = SDB_IMPORT_UTF8; i <= SDB_IMPORT_WINDOWS_1252; i++) {
        if (ascii_casecmp(s->value, encoding_names[i]) != 0) continue;
        s->options->encoding = (sdb_import_encoding)i;
        return SDB_OK;
    }
    return refuse(s, "utf-8, utf-16le, utf-16be or windows-1252 for options of this size");
}

/* The options `quote` and `escape`. */
static sdb_status set_quoting(const struct setting *s, char *out, unsigned on, unsigned off)
{
    const bool is_none = !*s->value || is_word(s->value, "none");

    s->options->flags = (s->options->flags & ~(on | off)) | (is_none ? off : on);
    if (is_none) return SDB_OK;
    return set_character(s, out);
}

sdb_status sdb_import_set(sdb_import_options *options, const char *name, const char *value)
{
    const struct setting s = {options, name, value};
    sdb_status status = set_switch(&s);
    uint64_t size = 0;

    if (status == SDB_NOTFOUND) status = set_choice(&s);
    if (status != SDB_NOTFOUND) return status;
    if (is_word(name, "separator") || is_word(name, "sep") || is_word(name, "delim") ||
        is_word(name, "delimiter"))
        return set_character(&s, &options->separator);
    if (is_word(name, "encoding")) return set_encoding(&s);
    if (is_word(name, "quote"))
        return set_quoting(&s, &options->quote, SDB_IMPORT_QUOTES, SDB_IMPORT_NO_QUOTES);
    if (is_word(name, "escape") && HAS_FIELD(options, escape))
        return set_quoting(&s, &options->escape, 0, SDB_IMPORT_NO_ESCAPE);
    if (is_word(name, "skip-footer")) {
        TRY(read_count(&s, false, &options->skip_footer));
        options->flags |= SDB_IMPORT_NO_FOOTER;
    } else if (is_word(name, "skip")) {
        TRY(read_count(&s, false, &options->skip));
        options->flags |= SDB_IMPORT_SKIP_IS_EXACT;
    } else if (is_word(name, "max-row-size")) {
        TRY(read_count(&s, true, &size));
        options->max_row_bytes = (size_t)size;
    } else if (is_word(name, "null") || is_word(name, "nullstr")) {
        options->null_text = value;
    } else if (is_word(name, "types")) {
        options->types = value;
    } else if (is_word(name, "records")) {
        options->records = value;
    } else if (is_word(name, "sheet")) {
        options->sheet = value;
    } else if (is_word(name, "range") && HAS_FIELD(options, range)) {
        options->range = value;
    } else {
        return FAIL(SDB_INVALID, "unknown option %s; the options are format, separator, quote, "
                    "escape, line_end, encoding, decompress, skip, skip_footer, header, trim, "
                    "decimal, date_order, century, null, types, all_varchar, records, sheet, "
                    "range, raw, pad_rows, keep_empty_rows, skip_empty_rows, keep_going, "
                    "max_row_size, nested, filename and hive_partitioning",
                    EXCERPT(name, strlen(name)));
    }
    return SDB_OK;
}

/* ---- messages ----------------------------------------------------------------------------- */

void sdb__import_notify(const sdb_import_options *options, sdb_import_notice kind,
                        const char *format, ...)
{
    char text[NOTICE_BYTES];
    va_list arguments;
    int size;

    if (!options->notice) return;
    size = snprintf(text, sizeof text, "%.200s: ", options->name);
    va_start(arguments, format);
    (void)vsnprintf(text + size, sizeof text - (size_t)size, format, arguments);
    va_end(arguments);
    for (char *at = text; *at; at++)
        if ((unsigned char)*at < ' ' || *at == 0x7f) *at = '?';
    options->notice(options->context, kind, text);
}

struct phrase sdb__import_option(const sdb_import_options *options, const char *name,
                                 const char *value)
{
    const bool is_negated = strncmp(name, "no-", 3) == 0;
    const bool is_copy = options->flags & IMPORT_COPY_MESSAGES;
    const char between = is_copy ? ' ' : '=';
    /* Counts are not quoted, and some values have their quotes already. */
    const char *quote =
        value && !strchr("0123456789'", *value) && strcmp(value, "N") != 0 ? "'" : "";
    struct phrase p;

    if (!(options->flags & SDB_IMPORT_SQL_MESSAGES)) {
        (void)snprintf(p.text, sizeof p.text, "--%s%s%s", name, value ? " " : "",
                       value ? value : "");
        return p;
    }
    if (!value) value = is_negated ? "false" : "true";
    /* These two are keywords. */
    if (!is_copy && strcmp(name, "null") == 0) name = "\"null\"";
    if (!is_copy && strcmp(name, "escape") == 0) name = "\"escape\"";
    (void)snprintf(p.text, sizeof p.text, "%s%c%s%s%s", name + (is_negated ? 3 : 0), between, quote,
                   value, quote);
    for (char *at = p.text; *at && *at != between; at++) {
        if (*at == '-') *at = '_';
        if (is_copy) *at = (char)ascii_to_upper(*at);
    }
    return p;
}

struct phrase sdb__import_excerpt(const char *text, size_t size)
{
    enum { SHOWN_BYTES = 48 };
    const uint8_t *at = (const uint8_t *)text, *end = at + size;
    struct phrase p = {"\""};
    size_t used = 1;

    while (at < end && used < SHOWN_BYTES) {
        const int length = utf8_sequence(at, end);

        if (length <= 0 || *at < ' ' || *at == 0x7f || (*at == 0xc2 && at[1] < 0xa0)) {
            used += (size_t)snprintf(p.text + used, sizeof p.text - used, "\\x%02x", *at++);
            continue;
        }
        memcpy(p.text + used, at, (size_t)length);
        used += (size_t)length;
        at += length;
    }
    (void)snprintf(p.text + used, sizeof p.text - used, "%s\"", at < end ? "..." : "");
    return p;
}

struct phrase sdb__import_separator(char separator)
{
    struct phrase p = {"tab"};

    if (separator == '\t') return p;
    (void)snprintf(p.text, sizeof p.text, ascii_is_print(separator) ? "'%c'" : "0x%02x",
                   (unsigned char)separator);
    return p;
}

static bool ends_with(const char *text, size_t size, const char *ending)
{
    const size_t length = strlen(ending);

    return size > length && ascii_ncasecmp(text + size - length, ending, length) == 0;
}

bool sdb__path_has_extension(const char *path, const char *extension)
{
    size_t size = path ? strlen(path) : 0;

    if (ends_with(path, size, ".gz"))
        size -= strlen(".gz");
    else if (ends_with(path, size, ".zst"))
        size -= strlen(".zst");
    return ends_with(path, size, extension);
}

bool sdb__path_is_geojson(const char *path)
{
    return sdb__path_has_extension(path, ".geojson") ||
           sdb__path_has_extension(path, ".geojsonl") || sdb__path_has_extension(path, ".geojsons");
}

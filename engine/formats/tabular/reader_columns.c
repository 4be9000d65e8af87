/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reader_columns.c: the names of a reader's columns, and the types that are wanted for them.
 *
 * Names must be usable in SQL, so empty and repeated ones are replaced. The names that the file
 * gives are all entered first; a generated name then never takes one that a later column has.
 */
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/formats/tabular/row_reader.h"

enum { SLOTS = 2 * SDB_IMPORT_COLUMNS_MAX, RENAMES_SHOWN = 10, SUFFIX_BYTES = 24 };

const char *sdb_reader_type_name(sdb_reader_type type)
{
    static const char *const names[] = {"TEXT",      "INTEGER", "REAL", "BOOLEAN", "DATE",
                                        "TIMESTAMP", "BLOB",    "JSON", "DECIMAL", "TIME",
                                        "TIMESTAMPTZ"};

    return (unsigned)type < sizeof names / sizeof *names ? names[type] : "";
}

bool sdb__cell_unguard(struct text_cell *cell)
{
    uint32_t i = 0;

    while (i < cell->size && cell->text[i] == '\'') i++;
    if (!i || i == cell->size || !cell->text[i] || !strchr("=+-@\t\r", cell->text[i])) return false;
    cell->text++;
    cell->size--;
    return true;
}

/* ---- wanted types ------------------------------------------------------------------------- */

static bool is_name(const char *name, const char *text, size_t size)
{
    return strlen(name) == size && ascii_ncasecmp(name, text, size) == 0;
}

const struct target_column *sdb__target_find(struct target target, const char *name, size_t size)
{
    for (unsigned i = 0; i < target.count; i++)
        if (is_name(target.columns[i].name, name, size)) return &target.columns[i];
    return NULL;
}

/* Reads the (10, 2) or (10) that follows DECIMAL, which must fill the text up to `end`. */
static bool read_decimal_digits(const char *at, const char *end, struct column_format *out)
{
    enum { PRECISION_MAX = 100 };
    unsigned numbers[2] = {0, 0};

    for (unsigned i = 0; i < 2 && *at == (i ? ',' : '('); i++) {
        at += 1 + strspn(at + 1, " ");
        if (!ascii_is_digit(*at)) return false;
        while (ascii_is_digit(*at) && numbers[i] <= PRECISION_MAX)
            numbers[i] = 10 * numbers[i] + (unsigned)(*at++ - '0');
        at += strspn(at, " ");
    }
    out->precision = (uint8_t)numbers[0];
    out->places = (uint8_t)numbers[1];
    return *at == ')' && at + 1 + strspn(at + 1, " ") == end && numbers[0] &&
           numbers[0] <= PRECISION_MAX && numbers[1] <= numbers[0];
}

/* Reads NAME:TYPE and the comma after it. The type is TYPE_INFERRED if that is malformed. */
static struct column_format next_type(const char **at, struct text_cell *out_name)
{
    const char *from = *at, *colon = from + strcspn(from, ":");
    const char *end = colon + strcspn(colon, ","), *digits;
    struct column_format format = {.type = TYPE_INFERRED};
    struct text_cell type;

    for (const char *c = colon; c < end; c++)
        if (*c == ':') colon = c;
    end = digits = colon + strcspn(colon, "(,");
    if (*digits == '(') end += strcspn(end, ")");
    end += strcspn(end, ",");
    *at = end + (*end == ',');
    *out_name = (struct text_cell){.text = from, .size = (uint32_t)(end - from)};
    if (!*colon || (digits < end && !read_decimal_digits(digits, end, &format))) return format;
    type = (struct text_cell){.text = colon + 1, .size = (uint32_t)(digits - colon - 1)};
    type = cell_trimmed(type);
    for (unsigned i = 0; i <= SDB_READER_TIMESTAMPTZ; i++) {
        if (i == SDB_READER_JSON || (format.precision && i != SDB_READER_DECIMAL) ||
            !is_name(sdb_reader_type_name(i), type.text, type.size))
            continue;
        *out_name =
            cell_trimmed((struct text_cell){.text = from, .size = (uint32_t)(colon - from)});
        format.type = (uint8_t)i;
    }
    return format;
}

sdb_status sdb__columns_check_types(const sdb_reader *r, bool has_columns)
{
    const sdb_import_options *o = reader_options(r);

    for (const char *at = o->types; at && *at;) {
        struct text_cell name;
        bool is_known;

        if (next_type(&at, &name).type == TYPE_INFERRED)
            return FAIL(SDB_INVALID, "expected %s, got %s; the types are text, integer, real, "
                        "decimal, decimal(p,s), boolean, date, time, timestamp, timestamptz "
                        "and blob",
                        OPTION(o, "types", "COLUMN:TYPE,..."), EXCERPT(name.text, name.size));
        is_known = !has_columns || is_name("*", name.text, name.size);
        for (unsigned i = 0; !is_known && i < r->column_count; i++)
            is_known = is_name(r->columns[i].name, name.text, name.size);
        if (!is_known)
            return IMPORT_FAIL(o, SDB_INVALID, "a type is given for column %s, which the file does "
                               "not have", EXCERPT(name.text, name.size));
    }
    return SDB_OK;
}

/* The `types` option comes before the target's type. */
static void set_wanted(sdb_reader *r, unsigned column)
{
    const sdb_import_options *o = reader_options(r);
    struct reader_column *c = &r->columns[column];
    const struct target_column *target = sdb__target_find(r->target, c->name, strlen(c->name));
    bool is_named = false;

    c->wanted = target ? target->type : TYPE_INFERRED;
    if (o->flags & SDB_IMPORT_ALL_VARCHAR) c->wanted = SDB_READER_TEXT;
    for (const char *at = o->types; at && *at && !is_named;) {
        struct text_cell name;
        const struct column_format format = next_type(&at, &name);

        is_named = is_name(c->name, name.text, name.size);
        if (!is_named && !is_name("*", name.text, name.size)) continue;
        c->wanted = format.type;
        c->format.precision = o->flags & SDB_IMPORT_TEXT ? 0 : format.precision;
        c->format.places = format.places;
        (void)snprintf(c->decimal_name, sizeof c->decimal_name, "DECIMAL(%d, %d)",
                       format.precision, format.places);
        c->is_requested = true;
    }
    c->may_round = c->is_requested || r->target.is_positional;
    c->format.keeps_integers = target && target->is_numeric && !c->is_requested;
    c->format.ignores_offset = target && target->ignores_offset && !c->is_requested;
    c->format.drops_time = c->format.ignores_offset && c->may_round;
    if (o->flags & SDB_IMPORT_TEXT) c->wanted = SDB_READER_TEXT;
    c->is_undecided = target && target->is_undecided;
    c->has_shape = o->flags & SDB_IMPORT_NESTED &&
                   (c->wanted == TYPE_INFERRED || (target && target->is_nested));
    sdb__profile_reset(c, o);
}

/* ---- names -------------------------------------------------------------------------------- */

static sdb_status make_slots(sdb_reader *r, uint16_t **slots)
{
    if (!*slots) *slots = sdb__mem_zalloc(reader_options(r)->allocator, SLOTS, sizeof **slots);
    return *slots ? SDB_OK : SDB_NOMEM;
}

/* The slot of the column with this name, or the free one where it belongs. */
static uint16_t *name_slot(const sdb_reader *r, const char *name)
{
    const bool is_exact = reader_options(r)->flags & SDB_IMPORT_ANY_BYTES;
    uint32_t hash = 2166136261u; /* FNV-1a, of the lower-case name */

    for (const char *at = name; *at; at++) hash = (hash ^ (uint8_t)ascii_to_lower(*at)) * 16777619u;
    for (hash ^= hash >> 16;; hash++) {
        uint16_t *slot = &r->name_slots[hash % SLOTS];

        if (!*slot || (is_exact ? strcmp : ascii_casecmp)(r->columns[*slot - 1].name, name) == 0)
            return slot;
    }
}

/* Adds a column under the name that the file gives it, which may be empty or taken. */
static sdb_status add_column(sdb_reader *r, const char *text, size_t size)
{
    const sdb_import_options *o = reader_options(r);
    char *name = sdb__string_keep(&r->names, text, size);
    uint16_t *slot;

    if (!name) return SDB_NOMEM;
    TRY(make_slots(r, &r->name_slots));
    TRY(sdb__mem_reserve(o->allocator, &r->columns, &r->column_capacity, r->column_count + 1,
                         sizeof *r->columns));
    for (size_t i = 0; i < size; i++)
        if (!name[i]) name[i] = ' ';
    r->columns[r->column_count++] = (struct reader_column){.name = name};
    slot = name_slot(r, name);
    if (size && !*slot) *slot = (uint16_t)r->column_count;
    return SDB_OK;
}

static bool owns_name(const sdb_reader *r, unsigned column)
{
    return *name_slot(r, r->columns[column].name) == column + 1;
}

/* Names a column `stem`, or if that is taken or `has_suffix`, stem_N with N from `number` on. */
static sdb_status rename_column(sdb_reader *r, unsigned column, const char *stem, bool has_suffix,
                                unsigned number)
{
    const size_t size = strlen(stem);
    char *name = sdb__arena_alloc(&r->names, size + SUFFIX_BYTES);
    uint16_t *slot;

    if (!name) return SDB_NOMEM;
    memcpy(name, stem, size + 1);
    for (; has_suffix || *(slot = name_slot(r, name)); has_suffix = false)
        (void)snprintf(name + size, SUFFIX_BYTES, "_%u", number++);
    r->columns[column].name = name;
    *slot = (uint16_t)(column + 1);
    return SDB_OK;
}

/* `uses` counts, by the first column of each name, the columns that have had it so far. */
static sdb_status make_usable(sdb_reader *r, unsigned column, uint16_t *uses)
{
    const char *old = r->columns[column].name;
    const unsigned first = *name_slot(r, old);
    char stem[SUFFIX_BYTES];

    if (*old) return rename_column(r, column, old, true, uses ? 2u + uses[first - 1]++ : 2);
    (void)snprintf(stem, sizeof stem, "column%u", column + 1);
    return rename_column(r, column, stem, false, 2);
}

static void report_rename(const sdb_reader *r, unsigned column, const char *old, unsigned *shown)
{
    const sdb_import_options *o = reader_options(r);
    const char *name = r->columns[column].name;
    /* An untyped import lists no columns, and the sqlite3 shell reports these too. */
    const sdb_import_notice kind =
        o->flags & SDB_IMPORT_TEXT ? SDB_NOTICE_WARNING : SDB_NOTICE_DETECTED;

    if (++*shown > RENAMES_SHOWN) {
        if (*shown == RENAMES_SHOWN + 1)
            sdb__import_notify(o, kind, "further renamed columns are not listed");
    } else if (*old) {
        sdb__import_notify(o, kind, "column %u repeats the name %s; renamed to %s", column + 1,
                           EXCERPT(old, strlen(old)), EXCERPT(name, strlen(name)));
    } else {
        sdb__import_notify(o, kind, "column %u has no name; named it %s", column + 1,
                           EXCERPT(name, strlen(name)));
    }
}

/* The sqlite3 shell appends the position to every column of a repeated name, the first too. */
static sdb_status rename_like_sqlite(sdb_reader *r, uint16_t *is_repeated)
{
    unsigned shown = 0;

    for (unsigned i = 0; i < r->column_count; i++)
        if (!owns_name(r, i))
            is_repeated[i] = is_repeated[*name_slot(r, r->columns[i].name) - 1] = true;
    /* A slot still points to its column after that is renamed, so the table is rebuilt. */
    memset(r->name_slots, 0, SLOTS * sizeof *r->name_slots);
    for (unsigned i = 0; i < r->column_count; i++)
        if (!is_repeated[i]) *name_slot(r, r->columns[i].name) = (uint16_t)(i + 1);
    for (unsigned i = 0; i < r->column_count; i++) {
        const char *old = r->columns[i].name;

        if (is_repeated[i]) TRY(rename_column(r, i, old, true, i + 1));
        if (strcmp(old, "?") == 0) old = "";
        if (is_repeated[i] || !*old) report_rename(r, i, old, &shown);
    }
    return SDB_OK;
}

static sdb_status rename_all(sdb_reader *r, bool has_header, uint16_t *uses)
{
    const bool is_typed = r->phase != PHASE_TEXT;
    const unsigned count = r->column_count;
    unsigned shown = 0;

    for (unsigned i = 0; i < count; i++) {
        struct reader_column *c = &r->columns[i];
        const char *old = c->name;

        if (owns_name(r, i)) continue;
        /* Without a header, only a trailing separator makes a column that may be dropped. */
        c->is_optional = is_typed && !*old && count > 1 &&
                         (has_header || i + 1 == count);
        TRY(make_usable(r, i, uses));
        if (has_header && !c->is_optional) report_rename(r, i, old, &shown);
    }
    return SDB_OK;
}

sdb_status sdb__columns_from_header(sdb_reader *r, const struct text_cell *cells, unsigned count)
{
    const bool is_sqlite = cells && reader_options(r)->flags & SDB_IMPORT_SQLITE_NAMES;
    uint16_t *marks = sdb__arena_alloc(&r->texts, count * sizeof *marks);

    if (!marks) return SDB_NOMEM;
    memset(marks, 0, count * sizeof *marks);
    for (unsigned i = 0; i < count; i++) {
        const char *name = is_sqlite ? "?" : "";

        if (!cells && i < r->target.count) name = r->target.columns[i].name;
        TRY(cells && cells[i].size ? add_column(r, cells[i].text, cells[i].size)
                                   : add_column(r, name, strlen(name)));
    }
    TRY(is_sqlite ? rename_like_sqlite(r, marks) : rename_all(r, cells != NULL, marks));
    for (unsigned i = 0; i < count; i++) set_wanted(r, i);
    return SDB_OK;
}

sdb_status sdb__column_for_name(sdb_reader *r, const char *name, unsigned *out_column)
{
    const unsigned found = r->name_slots ? *name_slot(r, name) : 0;

    *out_column = found ? found - 1 : r->column_count;
    if (found) return SDB_OK;
    if (r->phase == PHASE_FINAL) return sdb__reader_fail_changed(r);
    if (r->column_count == SDB_IMPORT_COLUMNS_MAX)
        return IMPORT_FAIL(reader_options(r), SDB_LIMIT, "the files have more than 4,096 columns");
    TRY(add_column(r, name, strlen(name)));
    set_wanted(r, *out_column);
    return SDB_OK;
}

/* ---- JSON keys ---------------------------------------------------------------------------- */

static sdb_status add_key(sdb_reader *r, const struct text_cell *key)
{
    const unsigned column = r->column_count;
    unsigned shown = 0;
    struct reader_column *c;

    if (column == SDB_IMPORT_COLUMNS_MAX)
        return IMPORT_FAIL(reader_options(r), SDB_LIMIT, "line %llu: the objects have more than "
                           "4,096 different members; a table cannot have so many columns",
                           (unsigned long long)r->line);
    TRY(add_column(r, key->text, key->size));
    c = &r->columns[column];
    c->key = sdb__string_keep(&r->names, key->text, key->size);
    c->key_size = key->size;
    if (!c->key) return SDB_NOMEM;
    if (!owns_name(r, column)) {
        const char *old = c->name;

        TRY(make_usable(r, column, NULL));
        report_rename(r, column, old, &shown);
    }
    set_wanted(r, column);
    return SDB_OK;
}

sdb_status sdb__column_for_key(sdb_reader *r, const struct text_cell *key, bool may_add,
                               unsigned *out_column)
{
    uint16_t *slot;

    if (!r->key_slots && !may_add) return SDB_NOTFOUND;
    TRY(make_slots(r, &r->key_slots));
    for (uint64_t hash = sdb__digest(key->text, key->size, 0);; hash++) {
        slot = &r->key_slots[hash % SLOTS];
        if (!*slot || (r->columns[*slot - 1].key_size == key->size &&
                       memcmp(r->columns[*slot - 1].key, key->text, key->size) == 0))
            break;
    }
    if (!*slot && !may_add) return SDB_NOTFOUND;
    if (!*slot) {
        TRY(add_key(r, key));
        *slot = (uint16_t)r->column_count;
    }
    *out_column = *slot - 1u;
    return SDB_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rows_mdb.c: reads the output of LMDB's mdb_dump. text_dump.h says how database flags are mapped.
 *
 * A dump has a section for each database: lines of NAME=VALUE from VERSION=3 to HEADER=END, two
 * lines for each entry, and DATA=END. A key or value follows a space, in hex (format=bytevalue), or
 * as text with \xx for unprintable bytes (format=print).
 */
#include <assert.h>
#include <sdb/kinds.h>
#include <sdb/tuple.h>

#include "engine/base/bytes.h"
#include "engine/text/hex.h"
#include "index/kv/core/catalog_change.h"
#include "tools/common/encode.h"
#include "tools/formats/rows_text.h"

static enum rows_answer read_section_line(struct rows *rows, const char *terminator)
{
    uint64_t number;
    const enum rows_answer answer = rows__line(rows, &number);

    if (answer == ROWS_END || (answer == ROWS_ROW && !rows__line_is_complete(rows) &&
                               !slice_is_text(rows->line, terminator)))
        return rows__fatal(rows, "the dump is truncated: it ends before %s", terminator);
    return answer;
}

/* ---- headers ------------------------------------------------------------------------------ */

static enum rows_answer take_database_name(struct rows *rows, sdb_slice name)
{
    struct text_dump_reader *dump = &rows->text;
    const char *problem = NULL;

    dump->is_named = true;
    if (rows->config.text.has_keyspace) return ROWS_ROW;
    if (name.size > SDB_KEYSPACE_NAME_MAX || memchr(name.data, '\0', name.size)) {
        problem = "a keyspace name can have at most 255 bytes, and no NUL";
    } else {
        memcpy(dump->name, name.data, name.size);
        dump->name[name.size] = '\0';
        if (sdb__keyspace_check_name(dump->name) != SDB_OK) problem = sdb_errmsg();
        else if (sdb_keyspace_is_internal(dump->name)) problem = "sdb uses that name itself";
    }
    if (!problem) return ROWS_ROW;
    return rows__fatal(rows, "cannot use the database's name: %s; dump it alone with mdb_dump -s, "
                       "and give a KEYSPACE", problem);
}

static enum rows_answer take_header_line(struct rows *rows, bool *has_duplicates)
{
    static const char *const ignored[] = {"mapsize=", "mapaddr=", "maxreaders=", "db_pagesize="};
    const sdb_slice line = rows->line;
    const char *equals = memchr(line.data, '=', line.size);
    const size_t name_size = equals ? (size_t)(equals - (const char *)line.data) : 0;
    const unsigned flag = lmdb_flag_named(line.data, name_size);
    struct bytebuf shown = {0};

    if (slice_starts_with(line, "database="))
        return take_database_name(rows, slice_after(line, name_size + 1));
    for (size_t i = 0; i < sizeof ignored / sizeof *ignored; i++)
        if (slice_starts_with(line, ignored[i])) return ROWS_ROW;
    if (flag && slice_is_text(slice_after(line, name_size), "=1")) {
        rows->text.flags |= flag;
    } else if (slice_is_text(line, "duplicates=1")) {
        *has_duplicates = true;
    } else if (slice_is_text(line, "format=print")) {
        rows->text.is_print = true;
    } else if (!slice_is_text(line, "format=bytevalue") && !slice_is_text(line, "type=btree")) {
        encode_shown(&shown, line.data, line.size < 60 ? line.size : 60);
        (void)rows__fatal(rows, "unsupported header line: %s", bytebuf_text(&shown));
        bytebuf_done(&shown);
        return ROWS_FATAL;
    }
    return ROWS_ROW;
}

/* Refuses flags that change the order, unless the caller has chosen what to do about them. */
static enum rows_answer apply_flags(struct rows *rows)
{
    struct text_dump_reader *dump = &rows->text;
    const enum key_order order = rows->config.text.key_order;
    const bool is_reordered = lmdb_reverses_keys(dump->flags) || lmdb_reverses_values(dump->flags);
    const char *name = *dump->name ? dump->name : "the database";
    struct bytebuf flags = {0};
    enum rows_answer answer = ROWS_ROW;

    if (order == KEY_ORDER_BYTEWISE) dump->flags &= LMDB_DUPSORT | LMDB_DUPFIXED;
    lmdb_flags_text(&flags, dump->flags);
    if (is_reordered && order == KEY_ORDER_REFUSE)
        answer = rows__fatal(rows, "%.100s is %s, but a keyspace sorts bytewise; add --key-order "
                             "convert to keep the order by reversing the bytes (integers become "
                             "big-endian), or --key-order bytewise to keep the bytes",
                             name, bytebuf_text(&flags));
    else if (dump->flags & LMDB_DUPSORT || (is_reordered && order == KEY_ORDER_CONVERT))
        rows__warn(rows, "%s: %s; export it with --mdb-flags %s%s%s", name,
                   dump->flags & LMDB_DUPSORT ? "each entry becomes a tuple key (key, value)"
                                              : "the bytes of each key are reversed",
                   dump->name, *dump->name ? "=" : "", bytebuf_text(&flags));
    bytebuf_done(&flags);
    return answer;
}

/* Returns ROWS_ROW after HEADER=END, and ROWS_END if there is no further section. */
static enum rows_answer read_header(struct rows *rows)
{
    struct text_dump_reader *dump = &rows->text;
    const bool is_first = !dump->is_in_dump;
    bool has_duplicates = false;
    enum rows_answer answer;
    uint64_t number;

    do {
        answer = rows__line(rows, &number);
    } while (answer == ROWS_ROW && !is_first && !rows->line.size);
    if (answer == ROWS_END && is_first) return rows__fatal(rows, "the dump is empty");
    if (answer != ROWS_ROW) return answer;
    if (!slice_is_text(rows->line, "VERSION=3"))
        return rows__fatal(rows, "expected VERSION=3, which starts the output of mdb_dump");
    dump->is_in_dump = dump->is_in_data = true;
    dump->is_named = dump->is_print = false;
    dump->name[0] = '\0';
    dump->entries = dump->flags = 0;
    while ((answer = read_section_line(rows, "HEADER=END")) == ROWS_ROW &&
           !slice_is_text(rows->line, "HEADER=END"))
        if (take_header_line(rows, &has_duplicates) != ROWS_ROW) return ROWS_FATAL;
    if (answer != ROWS_ROW) return answer;
    if (has_duplicates && !(dump->flags & LMDB_DUPSORT))
        return rows__fatal(rows, "unsorted duplicates are not supported; to sort them, add "
                           "dupsort=1 to the header, and --key-order bytewise to the command");
    return ROWS_ROW;
}

/* An unnamed database counts only from its first entry, since exports begin with an empty one. */
static enum rows_answer begin_database(struct rows *rows)
{
    const bool has_keyspace = rows->config.text.has_keyspace;

    if (++rows->text.databases > 1 && has_keyspace)
        return rows__fatal(rows, "the dump has several databases; omit KEYSPACE to import them "
                           "all, or dump one with mdb_dump -s NAME");
    if (!has_keyspace && !rows->text.is_named)
        return rows__fatal(rows, "the database has no name; give a KEYSPACE before the source");
    return apply_flags(rows);
}

/* ---- entries ------------------------------------------------------------------------------ */

/*
 * mdb_dump before 0.9.25 does not escape a backslash, and the header does not tell the release. So
 * "C:\data" could be read as "C:", 0xda and "ta". Only the user can rule that out.
 */
static enum rows_answer decode_print(struct rows *rows, struct bytebuf *out, sdb_slice text)
{
    const char *at = text.data, *end = at + text.size, *escape;

    bytebuf_clear(out);
    while ((escape = memchr(at, '\\', (size_t)(end - at)))) {
        const bool is_doubled = end - escape >= 2 && escape[1] == '\\';
        const int byte = is_doubled ? '\\' : end - escape >= 3 ? hex_byte(escape + 1) : -1;

        if (byte < 0 || (byte >= ' ' && byte <= '~' && byte != '\\'))
            return rows__fatal(rows, "unescaped backslash, as mdb_dump -p writes it before 0.9.25, "
                               "which makes the dump ambiguous; dump again without -p");
        if (rows->config.format != FORMAT_MDB_PRINT)
            return rows__fatal(rows, "ambiguous backslash, since mdb_dump -p does not escape it "
                               "before 0.9.25; dump again without -p, or add --format mdb-print if "
                               "the data has no backslashes or the dump is from a later release");
        bytebuf_add(out, at, (size_t)(escape - at));
        bytebuf_add_byte(out, (char)byte);
        at = escape + (is_doubled ? 2 : 3);
    }
    bytebuf_add(out, at, (size_t)(end - at));
    return out->failed ? rows__fatal(rows, "out of memory") : ROWS_ROW;
}

static enum rows_answer decode_item(struct rows *rows, struct bytebuf *out, bool is_reversed)
{
    enum rows_answer answer;

    if (!slice_starts_with(rows->line, " "))
        return rows__fatal(rows, "expected a space and a %s", out == &rows->key ? "key" : "value");
    answer = rows->text.is_print ? decode_print(rows, out, slice_after(rows->line, 1))
                                 : rows__decode_hex(rows, out, slice_after(rows->line, 1));
    if (answer == ROWS_ROW && is_reversed) text_dump_reverse(out->data, out->size);
    return answer;
}

/*
 * The unnamed database lists each named one, with its struct MDB_db as the value. A dump without -a
 * or -s has these records instead of the data. This tests the layout of a 64-bit machine.
 * LMDB 1.0 ends the name with a NUL, and 0.9 does not.
 */
static bool is_database_record(sdb_slice key, sdb_slice value)
{
    enum { RECORD_BYTES = 48, FLAG_BITS = 0x7e, DEPTH_MAX = 32, PAGE_BITS = 40 };
    const uint8_t *record = value.data;
    const bool is_name = !key.size || !memchr(key.data, '\0', key.size - 1);
    uint64_t branches, leaves, entries, root;
    unsigned depth;

    if (value.size != RECORD_BYTES || !is_name || get_u32(record) > UINT16_MAX ||
        get_u16(record + 4) & ~FLAG_BITS)
        return false;
    depth = get_u16(record + 6);
    branches = get_u64(record + 8);
    leaves = get_u64(record + 16);
    entries = get_u64(record + 32);
    root = get_u64(record + 40);
    if (!depth) return !branches && !leaves && !entries && root == UINT64_MAX;
    return depth <= DEPTH_MAX && branches < leaves && leaves <= entries && root >= 2 &&
           !((leaves | root) >> PAGE_BITS);
}

static enum rows_answer make_tuple_key(struct rows *rows, struct row *row)
{
    const sdb_tuple_field fields[] = {{.type = SDB_TUPLE_BYTES, .bytes = row->key},
                                      {.type = SDB_TUPLE_BYTES, .bytes = row->value}};
    struct bytebuf *tuple = &rows->text.tuple;
    size_t size = 0;

    if (!bytebuf_reserve(tuple, SDB_KEY_MAX)) return rows__fatal(rows, "out of memory");
    if (sdb_tuple_encode(fields, 2, tuple->data, SDB_KEY_MAX, &size) != SDB_OK)
        return rows__bad(rows, "the key and value do not fit in a tuple key: %s", sdb_errmsg());
    row->key = (sdb_slice){tuple->data, size};
    row->value.size = 0;
    return ROWS_ROW;
}

/* Reads the entry whose key is in rows->line. */
static enum rows_answer read_entry(struct rows *rows, struct row *out_row)
{
    struct text_dump_reader *dump = &rows->text;
    enum rows_answer answer = dump->entries++ || dump->is_named ? ROWS_ROW : begin_database(rows);

    assert(dump->is_in_data);
    if (answer == ROWS_ROW) answer = decode_item(rows, &rows->key, lmdb_reverses_keys(dump->flags));
    if (answer == ROWS_ROW) answer = read_section_line(rows, "DATA=END");
    if (answer == ROWS_ROW)
        answer = decode_item(rows, &rows->value, lmdb_reverses_values(dump->flags));
    if (answer != ROWS_ROW) return answer;
    out_row->key = slice_of_buffer(&rows->key);
    out_row->value = slice_of_buffer(&rows->value);
    if (dump->flags & LMDB_DUPSORT) answer = make_tuple_key(rows, out_row);
    else if (!dump->is_named && is_database_record(out_row->key, out_row->value))
        return rows__bad(rows, "this entry only points to a named database; to get its data, dump "
                         "with mdb_dump -a or -s NAME");
    if (answer != ROWS_ROW) return answer;
    return rows__check_order(rows, out_row->key, "the database has a custom comparator");
}

enum rows_answer rows__mdb_next(struct rows *rows, struct row *out_row)
{
    struct text_dump_reader *dump = &rows->text;

    for (;;) {
        enum rows_answer answer;

        if (!dump->is_in_data) {
            bytebuf_done(&dump->last_key);
            answer = read_header(rows);
            if (answer == ROWS_ROW && dump->is_named) answer = begin_database(rows);
            if (answer != ROWS_ROW) return answer;
            if (*dump->name) {
                out_row->keyspace = dump->name;
                return ROWS_KEYSPACE;
            }
        }
        answer = read_section_line(rows, "DATA=END");
        if (answer != ROWS_ROW) return answer;
        if (!slice_is_text(rows->line, "DATA=END")) return read_entry(rows, out_row);
        dump->is_in_data = false;
    }
}

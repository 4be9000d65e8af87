/* SPDX-License-Identifier: Apache-2.0 */
/* text_dump.c: LMDB's database flags, and the writer of input for mdb_load and ldb load. */
#include "tools/formats/text_dump.h"

#include <assert.h>
#include <inttypes.h>
#include <sdb/tuple.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/text/hex.h"

#define LMDB_KEY_MAX 511 /* also for the values of a dupsort database */
#define LMDB_VALUE_MAX ((size_t)500 << 20) /* mdb_load fails on a line of 2 GiB */

/*
 * mdb_load never grows the map, and an unused part costs only address space. The factor covers
 * half-full pages, values that just spill into another page, branch pages and the subtrees of
 * duplicates. The constants cover the pages that wait for reuse.
 */
#define MAP_ENTRY_BYTES    16
#define MAP_FACTOR         8
#define MAP_DATABASE_BYTES ((uint64_t)256 << 10)
#define MAP_UNIT_BYTES     ((uint64_t)64 << 20)

const char *const lmdb_flag_names[LMDB_FLAG_COUNT] = {"reversekey", "dupsort",    "integerkey",
                                                      "dupfixed",   "integerdup", "reversedup"};

unsigned lmdb_flag_named(const char *name, size_t size)
{
    for (unsigned i = 0; i < LMDB_FLAG_COUNT; i++)
        if (strlen(lmdb_flag_names[i]) == size && memcmp(lmdb_flag_names[i], name, size) == 0)
            return 1u << i;
    return 0;
}

void lmdb_flags_text(struct bytebuf *out, unsigned flags)
{
    for (unsigned i = 0; i < LMDB_FLAG_COUNT; i++)
        if (flags >> i & 1)
            bytebuf_add_format(out, "%s%s", lmdb_flag_names[i], flags >> (i + 1) ? "," : "");
}

void text_dump_reverse(void *data, size_t size)
{
    uint8_t *bytes = data;

    for (size_t i = 0; i < size / 2; i++) {
        const uint8_t first = bytes[i];

        bytes[i] = bytes[size - 1 - i];
        bytes[size - 1 - i] = first;
    }
}

static void add_hex_digits(struct bytebuf *out, const char *digits, const void *data, size_t size)
{
    if (!bytebuf_reserve(out, 2 * size)) return;
    *hex_encode_with(digits, data, size, out->data + out->size) = '\0';
    out->size += 2 * size;
}

/* ---- mdb_load ----------------------------------------------------------------------------- */

static void add_mdb_header(struct text_dump_writer *writer, struct bytebuf *out, const char *name,
                           unsigned flags)
{
    bytebuf_add_format(out, "VERSION=3\nformat=%s\n", writer->is_print ? "print" : "bytevalue");
    if (name) bytebuf_add_format(out, "database=%s\n", name);
    bytebuf_add_format(out, "type=btree\nmapsize=%" PRIu64 "\n",
                       (writer->map_bytes / MAP_UNIT_BYTES + 2) * MAP_UNIT_BYTES);
    for (unsigned i = 0; i < LMDB_FLAG_COUNT; i++)
        if (flags >> i & 1) bytebuf_add_format(out, "%s=1\n", lmdb_flag_names[i]);
    bytebuf_add_text(out, "HEADER=END\n");
    writer->has_header = true;
}

/* A backslash is written as \5c, because mdb_load before 0.9.25 garbles a doubled one. */
static void add_mdb_line(const struct text_dump_writer *writer, struct bytebuf *out, sdb_slice item)
{
    const uint8_t *bytes = item.data;

    bytebuf_add_byte(out, ' ');
    if (!writer->is_print) add_hex_digits(out, HEX_LOWER, item.data, item.size);
    for (size_t i = 0; writer->is_print && i < item.size; i++) {
        const bool is_plain = bytes[i] >= ' ' && bytes[i] <= '~' && bytes[i] != '\\';

        bytebuf_add_byte(out, (char)(is_plain ? bytes[i] : '\\'));
        if (!is_plain) add_hex_digits(out, HEX_LOWER, bytes + i, 1);
    }
    bytebuf_add_byte(out, '\n');
}

/* Decodes an entry that stands for one value of a dupsort key. `room` has key.size bytes. */
static bool decode_duplicate(sdb_slice key, sdb_slice value, void *room, sdb_tuple_field fields[2])
{
    size_t count = 0;

    return !value.size && sdb_tuple_decode(key, room, fields, 2, &count) == SDB_OK && count == 2 &&
           fields[0].type == SDB_TUPLE_BYTES && fields[1].type == SDB_TUPLE_BYTES &&
           !fields[0].descending && !fields[1].descending;
}

bool text_dump_lacks_dupsort(struct text_dump_writer *writer, sdb_slice key, sdb_slice value)
{
    sdb_tuple_field fields[2];

    bytebuf_clear(&writer->fields);
    return writer->is_mdb && !(writer->flags & LMDB_DUPSORT) &&
           bytebuf_reserve(&writer->fields, key.size) &&
           decode_duplicate(key, value, writer->fields.data, fields);
}

/* Turns an entry of a keyspace into that of the LMDB database, in writer->fields. */
static const char *decode_entry(struct text_dump_writer *writer, sdb_slice *key, sdb_slice *value)
{
    struct bytebuf *room = &writer->fields;
    sdb_tuple_field fields[2];

    bytebuf_clear(room);
    bytebuf_add(room, key->data, key->size);
    if (room->failed) return "out of memory";
    if (writer->flags & LMDB_DUPSORT) {
        if (!decode_duplicate(*key, *value, room->data, fields))
            return "dupsort requires an empty value, and a key that is a tuple of two ascending "
                   "fields of type bytes";
        *key = fields[0].bytes;
        *value = fields[1].bytes;
    } else {
        key->data = room->data;
    }
    if (lmdb_reverses_keys(writer->flags)) text_dump_reverse((void *)key->data, key->size);
    if (lmdb_reverses_values(writer->flags)) text_dump_reverse((void *)value->data, value->size);
    return NULL;
}

static const char *check_duplicate(struct text_dump_writer *writer, sdb_slice key, sdb_slice value)
{
    struct bytebuf *last = &writer->last_key;

    if (value.size > LMDB_KEY_MAX) return "a value of a dupsort database has at most 511 bytes";
    if (writer->flags & LMDB_INTEGERDUP && value.size != 4 && value.size != 8)
        return "integerdup requires values of 4 or 8 bytes";
    if (writer->flags & (LMDB_DUPFIXED | LMDB_INTEGERDUP) && writer->entries &&
        value.size != writer->value_size)
        return "dupfixed and integerdup require values of equal size";
    /* An empty value sorts first. LMDB loses it when the key gets a second value. */
    if (writer->entries && !writer->value_size &&
        compare_bytes(last->data, last->size, key.data, key.size) == 0)
        return "LMDB cannot store an empty value together with other values of the same key";
    bytebuf_clear(last);
    bytebuf_add(last, key.data, key.size);
    return last->failed ? "out of memory" : NULL;
}

static const char *add_mdb_entry(struct text_dump_writer *writer, struct bytebuf *out,
                                 sdb_slice key, sdb_slice value)
{
    const char *problem = writer->flags ? decode_entry(writer, &key, &value) : NULL;

    if (problem) return problem;
    if (!key.size || key.size > LMDB_KEY_MAX) return "an LMDB key must have 1 to 511 bytes";
    if (value.size > LMDB_VALUE_MAX) return "a value for mdb_load can have at most 500 MiB";
    if (writer->flags & LMDB_INTEGERKEY &&
        ((key.size != 4 && key.size != 8) || (writer->entries && key.size != writer->key_size)))
        return "integerkey requires keys that all have 4 bytes, or all have 8";
    if (writer->flags & LMDB_DUPSORT) problem = check_duplicate(writer, key, value);
    if (problem) return problem;
    writer->key_size = key.size;
    writer->value_size = value.size;
    if (out) {
        add_mdb_line(writer, out, key);
        add_mdb_line(writer, out, value);
    } else {
        writer->map_bytes += MAP_FACTOR * (uint64_t)(key.size + value.size + MAP_ENTRY_BYTES);
    }
    return NULL;
}

/* ---- ldb load ----------------------------------------------------------------------------- */

static bool has_newline(sdb_slice text)
{
    return text.size && memchr(text.data, '\n', text.size);
}

/* ldb load splits a line at the first separator, which may overlap the real one by a space. */
static bool splits_early(sdb_slice key)
{
    const size_t size = strlen(LDB_SEPARATOR), overlap = size - 1;

    return key.size >= overlap &&
           (memmem(key.data, key.size, LDB_SEPARATOR, size) ||
            memcmp((const char *)key.data + key.size - overlap, LDB_SEPARATOR, overlap) == 0);
}

static void add_ldb_field(struct bytebuf *out, sdb_slice field, bool is_hex, const char *end)
{
    if (is_hex) {
        bytebuf_add_text(out, "0x");
        add_hex_digits(out, HEX_UPPER, field.data, field.size);
    } else {
        bytebuf_add(out, field.data, field.size);
    }
    bytebuf_add_text(out, end);
}

static const char *add_ldb_entry(const struct text_dump_writer *writer, struct bytebuf *out,
                                 sdb_slice key, sdb_slice value)
{
    if (!writer->key_hex && (has_newline(key) || splits_early(key)))
        return "the key contains a newline or ldb's separator; add --hex here and to ldb load";
    if (!writer->value_hex && has_newline(value))
        return "the value contains a newline; add --hex here and to ldb load";
    if (!out) return NULL;
    add_ldb_field(out, key, writer->key_hex, LDB_SEPARATOR);
    add_ldb_field(out, value, writer->value_hex, "\n");
    return NULL;
}

/* ---- both --------------------------------------------------------------------------------- */

void text_dump_begin(struct text_dump_writer *writer, struct bytebuf *out, const char *name,
                     unsigned flags)
{
    assert(writer->is_mdb || (!name && !flags));
    writer->flags = flags;
    writer->entries = 0;
    if (!out) writer->map_bytes += MAP_DATABASE_BYTES;
    if (!out || !writer->is_mdb) return;
    /*
     * mdb_load 0.9.28 and later ignore the flags of the first header, and would keep only one value
     * of each key. So an empty section for the unnamed database comes first.
     */
    if (flags && !writer->has_header) {
        add_mdb_header(writer, out, NULL, name ? 0 : flags);
        text_dump_end(writer, out);
    }
    add_mdb_header(writer, out, name, flags);
}

const char *text_dump_add(struct text_dump_writer *writer, struct bytebuf *out, sdb_slice key,
                          sdb_slice value)
{
    const char *problem = writer->is_mdb ? add_mdb_entry(writer, out, key, value)
                                         : add_ldb_entry(writer, out, key, value);

    writer->entries++;
    return problem;
}

void text_dump_end(const struct text_dump_writer *writer, struct bytebuf *out)
{
    if (out && writer->is_mdb) bytebuf_add_text(out, "DATA=END\n");
    else if (out) bytebuf_add_format(out, LDB_TRAILER "%" PRIu64 "\n", writer->entries);
}

void text_dump_writer_done(struct text_dump_writer *writer)
{
    bytebuf_done(&writer->last_key);
    bytebuf_done(&writer->fields);
}

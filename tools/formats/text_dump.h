/* SPDX-License-Identifier: Apache-2.0 */
/*
 * text_dump.h: the text dumps of LMDB's mdb_dump and RocksDB's ldb (docs/files/lmdb-rocksdb.md).
 *
 * rows_mdb.c and rows_ldb.c read them, behind rows.h. text_dump.c writes them.
 *
 * A keyspace sorts bytewise and has one value per key, so LMDB's database flags map to encodings:
 *   dupsort                  the key is the tuple (key, value) of two byte strings; no value
 *   reversekey, integerkey   the bytes of the key are reversed, which makes an integer big-endian
 *   reversedup, integerdup   the same for the value in the tuple
 * With these, the entries of a keyspace are in the same order as those of the LMDB database.
 */
#ifndef SDB_TOOLS_FORMATS_TEXT_DUMP_H
#define SDB_TOOLS_FORMATS_TEXT_DUMP_H

#include <sdb/kv.h>

#include "tools/common/bytebuf.h"

#define LDB_SEPARATOR " ==> "
#define LDB_TRAILER   "Keys in range: "

/* Bit i is named lmdb_flag_names[i]. */
enum lmdb_flag {
    LMDB_REVERSEKEY = 1 << 0,
    LMDB_DUPSORT = 1 << 1,
    LMDB_INTEGERKEY = 1 << 2,
    LMDB_DUPFIXED = 1 << 3,
    LMDB_INTEGERDUP = 1 << 4,
    LMDB_REVERSEDUP = 1 << 5
};
enum { LMDB_FLAG_COUNT = 6 };
extern const char *const lmdb_flag_names[LMDB_FLAG_COUNT];

/* Returns the flag with this name, or 0. */
unsigned lmdb_flag_named(const char *name, size_t size);
/* Appends the names of the flags, separated by commas. */
void lmdb_flags_text(struct bytebuf *out, unsigned flags);

static inline bool lmdb_reverses_keys(unsigned flags)
{
    return flags & (LMDB_REVERSEKEY | LMDB_INTEGERKEY);
}

static inline bool lmdb_reverses_values(unsigned flags)
{
    return flags & LMDB_DUPSORT && flags & (LMDB_REVERSEDUP | LMDB_INTEGERDUP);
}

void text_dump_reverse(void *data, size_t size);

/* ---- reading ------------------------------------------------------------------------------ */

/* What an import does with a database that does not sort bytewise. */
enum key_order { KEY_ORDER_REFUSE, KEY_ORDER_CONVERT, KEY_ORDER_BYTEWISE };

struct text_dump_config {
    bool key_hex, value_hex; /* ldb */
    bool is_forced;          /* ldb: values may be plain, and plain text may look like 0x00FF */
    bool has_keyspace;       /* mdb: the caller names the keyspace, so names are ignored */
    enum key_order key_order;
};

/* The state of one pass over a dump. Zero-initialize it. */
struct text_dump_reader {
    uint64_t entries;
    uint64_t databases; /* mdb: those begun so far, except an unnamed one without entries */
    unsigned flags;     /* mdb: of the current database */
    bool is_print;      /* mdb: format=print */
    bool is_in_dump;    /* mdb: the first header has begun */
    bool is_in_data;    /* mdb: between HEADER=END and DATA=END */
    bool is_named;      /* mdb: the header has database= */
    char name[SDB_KEYSPACE_NAME_MAX + 1]; /* mdb: "" without that, or with has_keyspace */
    const char *separator; /* ldb: that of the first line */
    bool has_trailer;      /* ldb */
    bool has_cr;           /* ldb: a plain value ended with CR */
    struct bytebuf last_key, tuple;
};

/* ---- writing ------------------------------------------------------------------------------ */

/*
 * An export makes two passes over the same snapshot. The first passes NULL for `out`, to check the
 * entries and compute LMDB's map size. The second appends the text. Zero-initialize the writer and
 * set the options in its first two lines.
 */
struct text_dump_writer {
    bool is_mdb, is_print;
    bool key_hex, value_hex;
    uint64_t map_bytes;
    bool has_header;
    unsigned flags;              /* of the current database, like the next fields */
    uint64_t entries;
    size_t key_size, value_size; /* of the previous entry */
    struct bytebuf last_key, fields;
};

/* `name` is NULL for LMDB's unnamed database. ldb has neither names nor flags. */
void text_dump_begin(struct text_dump_writer *writer, struct bytebuf *out, const char *name,
                     unsigned flags);
/* Whether the entry looks like an imported duplicate, although the database is not dupsort. */
bool text_dump_lacks_dupsort(struct text_dump_writer *writer, sdb_slice key, sdb_slice value);
/* Returns NULL, or static text that says why the format cannot hold the entry. */
const char *text_dump_add(struct text_dump_writer *writer, struct bytebuf *out, sdb_slice key,
                          sdb_slice value);
void text_dump_end(const struct text_dump_writer *writer, struct bytebuf *out);
void text_dump_writer_done(struct text_dump_writer *writer);

#endif

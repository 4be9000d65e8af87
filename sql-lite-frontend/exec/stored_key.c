/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stored_key.c: binary search by a user-defined collation, and the labels that keep its order.
 *
 * A label is a fraction between 0 and 1 with 48-bit digits (docs/format/sql.md). The search keeps
 * the nearest labels below and above the text, seeks to their midpoint, and compares with the text
 * that it finds there. It ends at an equal text, or when no key is left between the two.
 *
 * Invariants: I1 labels rise in the order of the key, also in a descending part. I2 no label ends
 *   with the digit 0, so there is room before each. I3 a stored label never changes.
 * Costs: about log2(n) seeks and comparisons. Sorted input needs one digit, and random input two or
 *   three. At worst, texts converge on one point from both sides. They then add a digit for every
 *   20, and a search among them is linear.
 */
#include "sql-lite-frontend/exec/stored_key.h"

#include "engine/base/ascii.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/expr/collate.h"
#include "sql-lite-frontend/schema/connection.h"

/* A digit has 6 bits in each of its bytes, which are thus never 00 or ff, like a text's end. */
enum { LABEL_DIGIT_BYTES = 8, LABEL_BITS = 6, LABEL_MARK = 1 << LABEL_BITS, LABEL_END = 1 };
enum { LABEL_STEP = 1 << 20 }; /* between texts that arrive in order */
#define LABEL_BASE (UINT64_C(1) << LABEL_BITS * LABEL_DIGIT_BYTES)

struct label_search {
    const struct key_site *site;
    const struct part *part;
    const struct value *value;
    const sdb_allocator *allocator;
    sdb_cursor *cursor;
    struct buffer key;       /* the earlier parts, and then a candidate for this one */
    size_t part_at;          /* where that begins */
    struct buffer low, high; /* labels; empty: there is none on that side */
    struct buffer text;
};

/* ---- labels ------------------------------------------------------------------------------- */

static uint64_t label_digit(const struct buffer *label, size_t at)
{
    uint64_t digit = 0;

    for (size_t i = at; i < at + LABEL_DIGIT_BYTES && i < label->size; i++)
        digit = digit << LABEL_BITS | (label->data[i] & (LABEL_MARK - 1u));
    return digit;
}

static sdb_status append_label_digit(struct label_search *s, uint64_t digit)
{
    uint8_t bytes[LABEL_DIGIT_BYTES];

    for (size_t i = sizeof bytes; i--; digit >>= LABEL_BITS)
        bytes[i] = (uint8_t)(LABEL_MARK | digit % LABEL_MARK);
    return sdb__buffer_append(s->allocator, &s->key, bytes, sizeof bytes);
}

/* Ends s->key with a label between the two. Towards an open side it goes at most `max_step`. */
static sdb_status label_between(struct label_search *s, uint64_t max_step)
{
    bool has_high = s->high.size != 0;

    s->key.size = s->part_at + 1;
    for (size_t at = 0;; at += LABEL_DIGIT_BYTES) {
        const bool has_low = at < s->low.size;
        const uint64_t from = label_digit(&s->low, at);
        const uint64_t to = has_high ? label_digit(&s->high, at) : LABEL_BASE;
        uint64_t step = (to - from) / 2;

        assert(from <= to && (!has_high || at < s->high.size));
        if (has_low != has_high && step > max_step) step = max_step;
        if (step) return append_label_digit(s, has_low ? from + step : to - step);
        TRY(append_label_digit(s, from));
        has_high = has_high && from == to;
    }
}

static sdb_status fail_bad_label(const struct label_search *s)
{
    return FAIL(SDB_CORRUPT, "table \"%s\" has a corrupt key with collation %s",
                s->site->table->name, s->part->own_collation);
}

/* Finds the label of a stored key. SDB_END: it is not between s->low and s->high. */
static sdb_status read_label(const struct label_search *s, sdb_slice key, struct buffer *out)
{
    const size_t room = key.size - s->part_at - 1;

    *out = (struct buffer){.data = (uint8_t *)key.data + s->part_at + 1};
    while (out->size < room && out->data[out->size] / LABEL_MARK == 1) out->size++;
    if (!out->size || out->size % LABEL_DIGIT_BYTES || out->size == room ||
        out->data[out->size] != LABEL_END || !label_digit(out, out->size - LABEL_DIGIT_BYTES))
        return fail_bad_label(s);
    if (s->low.size && compare_bytes(out->data, out->size, s->low.data, s->low.size) <= 0)
        return SDB_END;
    return s->high.size && compare_bytes(out->data, out->size, s->high.data, s->high.size) >= 0
               ? SDB_END : SDB_OK;
}

/* ---- searching ---------------------------------------------------------------------------- */

/* Opens the cursor on the keys that begin with s->key, which has a byte other than ff. */
static sdb_status open_key_prefix(struct label_search *s)
{
    const struct key_site *site = s->site;
    const sdb_slice lower = {s->key.data, s->key.size};

    s->text.size = 0;
    TRY(sdb__buffer_append(s->allocator, &s->text, lower.data, lower.size));
    while (++s->text.data[s->text.size - 1] == 0) s->text.size--;
    sdb_cursor_close(s->cursor);
    s->cursor = NULL;
    return sdb_cursor_open(table_txn(site->run, site->table), site->keyspace,
                           &(sdb_range){.lower = &lower,
                                        .upper = &(sdb_slice){s->text.data, s->text.size}},
                           &s->cursor);
}

/* Finds a key near the middle between s->low and s->high. SDB_END: none is between them. */
static sdb_status seek_middle_key(struct label_search *s, sdb_slice *key, struct buffer *label)
{
    sdb_status status;

    TRY(label_between(s, LABEL_BASE));
    status = sdb_cursor_seek(s->cursor, (sdb_slice){s->key.data, s->key.size}, key, NULL);
    if (status == SDB_END) {
        TRY(sdb_cursor_last(s->cursor, key, NULL));
        return read_label(s, *key, label);
    }
    if (status == SDB_OK) status = read_label(s, *key, label);
    if (status != SDB_END) return status;
    TRY(sdb_cursor_prev(s->cursor, key, NULL));
    return read_label(s, *key, label);
}

/* Copies the part of a stored key to s->key, and decodes its text. */
static sdb_status take_stored_text(struct label_search *s, sdb_slice key, size_t label_size,
                                   struct value *out)
{
    const uint8_t *part = (const uint8_t *)key.data + s->part_at;
    const size_t size = sdb__ordered_size(part, key.size - s->part_at, s->part->descending);
    struct ordered_value all;

    TRY(sdb__buffer_reserve(s->allocator, &s->text, size));
    if (sdb__ordered_read(part, size, s->part->descending, s->text.data, &all) != ORDERED_TEXT ||
        all.size <= label_size)
        return fail_bad_label(s);
    *out = value_text(s->text.data + label_size + 1, all.size - label_size - 1);
    s->key.size = s->part_at;
    return sdb__buffer_append(s->allocator, &s->key, part, size);
}

/* Leaves the part of an equal text in s->key. SDB_END: there is none. */
static sdb_status find_equal_text(struct label_search *s, const struct function *collation)
{
    for (;;) {
        struct buffer label, *side;
        struct value text;
        sdb_slice key;
        int order;

        TRY(seek_middle_key(s, &key, &label));
        TRY(take_stored_text(s, key, label.size, &text));
        TRY(sdb__collate_texts(s->site->run, collation, s->value, &text, &order));
        if (!order) return SDB_OK;
        side = (order < 0) != s->part->descending ? &s->high : &s->low;
        side->size = 0;
        TRY(sdb__buffer_append(s->allocator, side, s->key.data + s->part_at + 1, label.size));
    }
}

/* A conversion gets rows in key order, so the last part of a primary key needs no comparison. */
static bool arrives_in_order(const struct label_search *s)
{
    const struct table *table = s->site->table;

    return s->site->run->sql->is_converting && table->without_rowid &&
           s->part == &table->key[table->key_count - 1];
}

/* Like find_equal_text, for a text that follows all others. */
static sdb_status follow_last_text(struct label_search *s)
{
    struct buffer label;
    sdb_slice key;

    TRY(sdb_cursor_last(s->cursor, &key, NULL));
    TRY(read_label(s, key, &label));
    TRY(sdb__buffer_append(s->allocator, &s->low, label.data, label.size));
    return SDB_END;
}

static sdb_status append_key_text(struct label_search *s, const struct value *text)
{
    return key_add(s->allocator, &s->key, &(struct part){.descending = s->part->descending}, text);
}

static sdb_status find_labelled_part(struct label_search *s)
{
    const uint8_t tag = s->part->descending ? (uint8_t)~ORDERED_TAG_TEXT : ORDERED_TAG_TEXT;
    const struct function *collation;
    sdb_status status;
    size_t text_at;

    TRY(sdb__collate_find(s->site->run, s->part->own_collation, &collation));
    TRY(sdb__buffer_append(s->allocator, &s->key, &tag, sizeof tag));
    TRY(open_key_prefix(s));
    status = arrives_in_order(s) ? follow_last_text(s) : find_equal_text(s, collation);
    if (status != SDB_END) return status;
    TRY(label_between(s, LABEL_STEP));
    text_at = s->key.size;
    TRY(append_key_text(s, s->value));
    s->key.data[text_at] = LABEL_END; /* in place of the text's own tag */
    return SDB_OK;
}

/* ---- any part ----------------------------------------------------------------------------- */

/* Keeps the trailing zeros of a TIMESTAMP, and the bytes after a NUL in NOCASE. */
static sdb_status append_exact_text(struct label_search *s)
{
    struct value text = *s->value;

    if (s->part->collation == ORDERED_NOCASE) {
        TRY(sdb__buffer_append(s->allocator, &s->text, text.data, text.size));
        for (size_t i = 0; i < text.size; i++)
            s->text.data[i] = (uint8_t)ascii_to_lower(s->text.data[i]);
        text = value_text(s->text.data, text.size);
    }
    return append_key_text(s, &text);
}

static sdb_status append_searched_part(struct label_search *s, struct buffer *to)
{
    const struct key_site *site = s->site;

    TRY(sdb__buffer_append(s->allocator, &s->key, site->head.data, site->head.size));
    if (to->size > site->start)
        TRY(sdb__buffer_append(s->allocator, &s->key, to->data + site->start,
                               to->size - site->start));
    s->part_at = s->key.size;
    TRY(s->part->own_collation ? find_labelled_part(s) : append_exact_text(s));
    return sdb__buffer_append(s->allocator, to, s->key.data + s->part_at, s->key.size - s->part_at);
}

sdb_status sdb__key_search(const struct key_site *site, struct buffer *to, const struct part *part,
                           const struct value *value)
{
    struct label_search s = {.site = site, .part = part, .value = value,
                             .allocator = site->run->allocator};
    const sdb_status status = append_searched_part(&s, to);

    sdb_cursor_close(s.cursor);
    sdb__buffer_done(s.allocator, &s.key);
    sdb__buffer_done(s.allocator, &s.low);
    sdb__buffer_done(s.allocator, &s.high);
    sdb__buffer_done(s.allocator, &s.text);
    return status;
}

sdb_status sdb__key_lock_labels(sdb_txn *txn, sdb_keyspace *keyspace)
{
    const sdb_slice unused_key = {"", 1};

    if (MUTANT(labels_chosen_concurrently)) return SDB_OK;
    return sdb__del_known(txn, keyspace, unused_key); /* without a put, it is never forgotten */
}

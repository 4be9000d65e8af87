/* SPDX-License-Identifier: Apache-2.0 */
/* vector_keys.c: the key of each type of value. */
#include "engine/batch/vector_keys.h"

#include "engine/base/bytes.h"
#include "engine/base/decimal.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/batch/kernels.h"

#define NULL_KEY INT64_C(0x5bd1e9955bd1e995) /* any number that is rare in data */

enum { CACHED_ENTRIES = 4096 }; /* the text of a larger dictionary is prefetched */

struct selection sdb__vector_drop_nulls(const struct vector *v, struct selection s, uint16_t *room)
{
    unsigned count = 0;

    if (v->type != VECTOR_MIXED && v->type != VECTOR_DICTIONARY)
        return v->nulls ? (struct selection){room, sdb__select_bytes(v->nulls, 0, s, room)} : s;
    for (unsigned i = 0; i < s.count; i++) {
        const uint16_t row = s.rows[i];

        room[count] = row;
        count += vector_tagged_at(v, row)->type != VALUE_NULL;
    }
    return (struct selection){room, count};
}

static inline int64_t real_key(double r)
{
    int64_t bits;

    if (r >= -0x1p63 && r < 0x1p63 && (double)(int64_t)r == r && !MUTANT(whole_real_hashed))
        return (int64_t)r;
    memcpy(&bits, &r, sizeof bits);
    return bits;
}

int64_t sdb__bytes_key(const uint8_t *data, size_t size)
{
    int64_t time;

    if (size >= VECTOR_DATE_SIZE && data[4] == '-' &&
        sdb__vector_forms(size == VECTOR_DATE_SIZE ? VECTOR_DATE : VECTOR_TIMESTAMP, data, size,
                          &time))
        return time;
    return (int64_t)sdb__digest(data, size, 0);
}

/* The value times 10^18 modulo 2^64 does not depend on the scale. Its low bits are often 0. */
static inline int64_t decimal_key(int64_t n, unsigned scale)
{
    const uint64_t key = (uint64_t)n * (uint64_t)sdb__powers_of_ten[VECTOR_SCALE_MAX - scale];

    return (int64_t)(key ^ key >> 32);
}

/* The key of a text under ORDERED_DECIMAL. False: no VECTOR_DECIMAL holds an equal number. */
static bool decimal_text_key(const struct value *v, int64_t *out)
{
    uint32_t forms = sdb__vector_forms(VECTOR_DECIMAL, v->data, v->size, out);
    char text[DECIMAL_TEXT];
    struct decimal d;

    if (!forms && sdb__decimal_read(v->data, v->size, &d)) {
        for (; d.places && d.count && !d.digits[d.count - 1]; d.places--) d.count--;
        if (!d.count) d.places = 0;
        forms = sdb__vector_forms(VECTOR_DECIMAL, (const uint8_t *)text,
                                  sdb__decimal_write(&d, text), out);
    }
    if (forms) *out = decimal_key(*out, (unsigned)__builtin_ctz(forms));
    return forms;
}

static sdb_status value_key(struct vector_keys *k, struct value v, struct key_rule rule,
                            int64_t *out)
{
    TRY(convert_for_comparison(&k->texts, rule.affinity, &v));
    if (v.type == VALUE_TEXT && rule.collation == ORDERED_DECIMAL && decimal_text_key(&v, out))
        return SDB_OK;
    if (v.type == VALUE_TEXT && rule.collation == ORDERED_TIMESTAMP) {
        v.size = (uint32_t)ordered_timestamp_size(v.data, v.size);
    } else if (v.type == VALUE_TEXT && rule.collation != ORDERED_BYTES) {
        k->collated.size = 0;
        TRY(sdb__value_ordered(k->texts.allocator, &k->collated, &v,
                               (enum ordered_text)rule.collation));
        v = value_blob(k->collated.data, k->collated.size);
    }
    *out = v.type == VALUE_INT    ? v.i
           : v.type == VALUE_REAL ? real_key(v.r)
                                  : sdb__bytes_key(v.data, v.size);
    return SDB_OK;
}

/* KEYS_HASHED: the elements are not their own keys. */
static unsigned class_of_ints(const struct vector *v, struct key_rule rule)
{
    const bool keeps_times = rule.collation == ORDERED_BYTES ||
                             (rule.collation == ORDERED_TIMESTAMP && v->scale < TIMESTAMP_ZONED);

    if (v->type == VECTOR_INT && rule.affinity != AFFINITY_TEXT) return KEYS_INT;
    if (v->type == VECTOR_DATE && keeps_times) return KEYS_DATE;
    if (v->type != VECTOR_TIMESTAMP || !keeps_times) return KEYS_HASHED;
    return KEYS_TIMESTAMP + (rule.collation == ORDERED_BYTES ? v->scale : 0u);
}

static sdb_status make_keys(const struct vector *v, struct selection s, struct key_rule rule,
                            struct vector_keys *out)
{
    const bool keeps_numbers = rule.affinity != AFFINITY_TEXT;
    uint8_t date[VECTOR_TEXT_MAX];

    out->selection = s = sdb__vector_drop_nulls(v, s, out->own_rows);
    out->key_class = (uint8_t)class_of_ints(v, rule);
    out->keys = out->key_class == KEYS_HASHED ? out->own_keys : v->ints;
    if (out->key_class != KEYS_HASHED) return SDB_OK;
    if (v->type == VECTOR_DECIMAL && rule.collation == ORDERED_DECIMAL &&
        rule.affinity < AFFINITY_NUMERIC) {
        for (unsigned i = 0; i < s.count; i++)
            out->own_keys[s.rows[i]] = decimal_key(v->ints[s.rows[i]], v->scale);
        return SDB_OK;
    }
    if ((v->type == VECTOR_REAL || v->type == VECTOR_NUMERIC) && keeps_numbers) {
        for (unsigned i = 0; i < s.count; i++)
            out->own_keys[s.rows[i]] = real_key(v->reals[s.rows[i]]);
        return SDB_OK;
    }
    sdb__arena_reset(&out->texts);
    if (v->type == VECTOR_DICTIONARY && v->dictionary->count > CACHED_ENTRIES)
        for (unsigned i = 0; i < s.count; i++)
            __builtin_prefetch(v->dictionary->entries[v->codes[s.rows[i]]].data);
    for (unsigned i = 0; i < s.count; i++) {
        const unsigned row = s.rows[i];

        TRY(value_key(out,
                      vector_is_tagged(v) ? *vector_tagged_at(v, row)
                                          : sdb__vector_get(v, row, date),
                      rule, &out->own_keys[row]));
    }
    return SDB_OK;
}

sdb_status sdb__vector_keys(const struct vector *v, struct selection s, struct key_rule rule,
                            struct vector_keys *out)
{
    uint16_t all[VECTOR_ROWS];

    if (!rule.matches_null) return make_keys(v, s, rule, out);
    memcpy(all, s.rows, s.count * sizeof *all);
    TRY(make_keys(v, s, rule, out));
    if (out->selection.count == s.count) return SDB_OK;
    for (unsigned i = 0, at = 0; i < s.count; i++) {
        const bool is_null = at == out->selection.count || out->selection.rows[at] != all[i];

        out->own_keys[all[i]] = is_null ? NULL_KEY : out->keys[all[i]];
        at += !is_null;
    }
    out->keys = out->own_keys;
    out->key_class = KEYS_HASHED;
    out->selection = (struct selection){memcpy(out->own_rows, all, s.count * sizeof *all), s.count};
    return SDB_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* vector_keys.c: the key of each type of value. */
#include "engine/batch/vector_keys.h"

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/batch/kernels.h"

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

static inline int64_t bytes_key(const uint8_t *data, size_t size)
{
    int64_t days;

    if (size == VECTOR_DATE_SIZE && sdb__vector_date_parse(data, size, &days)) return days;
    return (int64_t)sdb__digest(data, size, 0);
}

static sdb_status value_key(struct vector_keys *k, struct value v, struct key_rule rule,
                            int64_t *out)
{
    TRY(convert_for_comparison(&k->texts, rule.affinity, &v));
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
                                  : bytes_key(v.data, v.size);
    return SDB_OK;
}

sdb_status sdb__vector_keys(const struct vector *v, struct selection s, struct key_rule rule,
                            struct vector_keys *out)
{
    const bool keeps_numbers = rule.affinity != AFFINITY_TEXT;
    uint8_t date[VECTOR_DATE_SIZE];

    out->selection = s = sdb__vector_drop_nulls(v, s, out->own_rows);
    if ((v->type == VECTOR_INT && keeps_numbers) ||
        (v->type == VECTOR_DATE && rule.collation == ORDERED_BYTES)) {
        out->keys = v->ints;
        out->key_class = v->type == VECTOR_INT ? KEYS_INT : KEYS_DATE;
        return SDB_OK;
    }
    out->keys = out->own_keys;
    out->key_class = KEYS_HASHED;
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

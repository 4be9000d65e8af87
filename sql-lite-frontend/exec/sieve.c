/* SPDX-License-Identifier: Apache-2.0 */
/* sieve.c */
#include "sql-lite-frontend/exec/sieve.h"

#include "engine/base/bloom.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"

enum { PROBES = 2, LINE_MOST = BLOOM_LINE / 2 /* numbers: 1.5 % of others pass */ };
enum { TRIED_LEAST = 4096 }; /* rows, before it is given up */

static uint64_t hash_of(int64_t number)
{
    return (uint64_t)number * BLOOM_STEP;
}

static uint8_t *line_of(uint8_t *lines, uint64_t mask, uint64_t hash)
{
    return lines + (hash >> 32 & mask) * BLOOM_LINE;
}

sdb_status sdb__sieve_fill(struct sieve *sieve, struct run *run, const struct finder *of)
{
    size_t count = 1;
    uint8_t *lines;

    while (count * LINE_MOST < of->used) count *= 2;
    TRY(sdb__run_hold(run, &sieve->counted, count * BLOOM_LINE));
    lines = sdb__mem_zalloc(run->allocator, count, BLOOM_LINE);
    if (!lines) return SDB_NOMEM;
    for (size_t i = 0; i < of->slots; i++) {
        uint64_t hash = hash_of(of->numbers[i].number);

        if (of->numbers[i].first) bloom_set(line_of(lines, count - 1, hash), hash, PROBES);
    }
    sieve->mask = count - 1;
    sieve->lines = lines;
    return SDB_OK;
}

void sdb__sieve_done(struct sieve *sieve, struct run *run)
{
    sdb__mem_free(run->allocator, atomic_exchange(&sieve->lines, NULL));
    run->memory -= sieve->counted;
    sieve->counted = 0;
}

void sdb__sift(struct sifting *by, const struct op *op, uint16_t *rows, unsigned *count)
{
    const struct value *values = op->bindings[by->column].values;
    uint8_t *lines = by->sieve->lines;
    const uint64_t mask = lines ? by->sieve->mask : 0;
    unsigned left = 0;

    if (!lines || (by->tried > TRIED_LEAST && 4 * by->passed > 3 * by->tried)) return;
    for (unsigned k = 0; k < *count; k++) {
        const struct value *v = &values[rows[k]];
        uint64_t hash = hash_of(v->i);

        rows[left] = rows[k];
        left += (v->type != VALUE_INT && !MUTANT(sieve_takes_reals)) ||
                bloom_has_each(line_of(lines, mask, hash), hash, PROBES);
    }
    by->tried += *count;
    by->passed += left;
    *count = left;
}

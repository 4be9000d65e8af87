/* SPDX-License-Identifier: Apache-2.0 */
/* memo.c */
#include "sql-lite-frontend/exec/memo.h"

#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"

struct near {
    int64_t number;
    uint32_t row; /* as in memo.found */
    bool known;
};

enum { NEAR = 1024 }; /* of these */
enum { SEEN = 4096, LOOK_EACH = 1024, LOOK_MOST = 16 * 1024 };
enum { LOOK_FROM = 64 };      /* fewer searches do not pay for the table of SEEN hashes */
enum { WORTH_PART = 4 };      /* of all searches: so many have to be for something known */
enum { MEMORY_SHARE = 16 };
enum { BYTES_MOST = 4 << 20, TWIN_BYTES_MOST = 512 << 10 /* there are many of those */ };

/* Puts what the cells have into m->key, as it is: 1 and 1.0 are searched for each by itself. */
static sdb_status make_key(struct memo *m, const sdb_allocator *a, const struct cells *cells)
{
    m->key.size = 0;
    for (const struct cell *c = cells->first; c; c = c->next) {
        const struct value *v = &c->value;
        uint64_t word = value_is_bytes(v) ? v->size : v->type == VALUE_NULL ? 0 : (uint64_t)v->i;
        uint8_t head[9];

        head[0] = v->type;
        memcpy(head + 1, &word, 8);
        TRY(sdb__buffer_append(a, &m->key, head, sizeof head));
        if (value_is_bytes(v) && v->size)
            TRY(sdb__buffer_append(a, &m->key, v->data, v->size));
    }
    return SDB_OK;
}

static void forget_rows(struct memo *m, struct run *run)
{
    sdb__keyset_done(&m->keys, run);
    sdb__rowset_done(&m->rows, run);
    sdb__mem_free(run->allocator, m->near);
    m->near = NULL;
    m->full = false;
}

/* The place of the only cell, if it is a whole number; NULL: there is none. */
static struct near *near_place(const struct memo *m, const struct cells *cells)
{
    const struct cell *c = cells->first;

    if (!m->near || !c || c->next || c->value.type != VALUE_INT) return NULL;
    return &m->near[c->value.i & (NEAR - 1)];
}

void sdb__memo_done(struct memo *m, struct run *run)
{
    forget_rows(m, run);
    sdb__mem_free(run->allocator, m->seen);
    sdb__mem_free(run->allocator, m->found);
    sdb__buffer_done(run->allocator, &m->key);
    *m = (struct memo){.state = MEMO_LOOKS};
}

static void turn_off(struct memo *m, struct run *run)
{
    sdb__memo_done(m, run);
    m->state = MEMO_OFF;
}

void sdb__memo_begin(struct memo *m, struct run *run)
{
    if (m->state != MEMO_KEEPS || m->run == run->runs || MUTANT(memo_outlives_a_change)) return;
    forget_rows(m, run);
    m->run = run->runs;
}

/* Notes a search, and decides now and then. */
static void look(struct memo *m, struct run *run)
{
    uint32_t hash = (uint32_t)sdb__digest(m->key.data, m->key.size, 0) | 1;

    if (!m->seen) m->seen = sdb__mem_zalloc(run->allocator, SEEN, sizeof *m->seen);
    if (!m->seen) return;
    m->again += m->seen[hash / 2 % SEEN] == hash;
    m->seen[hash / 2 % SEEN] = hash;
    if (++m->asked % LOOK_EACH) return;
    if (m->again >= m->asked / WORTH_PART) {
        m->state = MEMO_KEEPS;
        m->run = run->runs;
    } else if (m->asked == LOOK_MOST) {
        turn_off(m, run);
    }
}

bool sdb__memo_find(struct memo *m, struct run *run, const struct cells *cells,
                    const struct value **out_row)
{
    struct near *near = near_place(m, cells);
    size_t number;

    if (m->state == MEMO_OFF) return false;
    if (m->state == MEMO_LOOKS && m->asked < LOOK_FROM) {
        m->asked++;
        return false;
    }
    if (near && near->known && near->number == cells->first->value.i) {
        *out_row = near->row == UINT32_MAX ? NULL : m->rows.rows[near->row];
        return true;
    }
    if (make_key(m, run->allocator, cells) != SDB_OK) {
        m->full = true; /* what it has stays: rows of the batch may be among that (I2) */
        return false;
    }
    if (m->state == MEMO_LOOKS) {
        look(m, run);
        return false;
    }
    number = sdb__keyset_find(&m->keys, m->key.data, m->key.size);
    if (number == SIZE_MAX) return false;
    *out_row = m->found[number] == UINT32_MAX ? NULL : m->rows.rows[m->found[number]];
    if (!m->near) m->near = sdb__mem_zalloc(run->allocator, NEAR, sizeof *m->near);
    if (near) *near = (struct near){cells->first->value.i, m->found[number], true};
    return true;
}

static sdb_status add(struct memo *m, const struct op *op, bool has_row)
{
    struct run *run = op->eval.run;
    size_t number;
    bool is_new;

    if (!m->rows.arena.allocator) {
        sdb__rowset_init(&m->rows, run, op->width);
        sdb__keyset_init(&m->keys, run);
    }
    TRY(sdb__mem_reserve(run->allocator, &m->found, &m->found_capacity, m->keys.count + 1,
                         sizeof *m->found));
    if (has_row) TRY(sdb__rowset_add(&m->rows, run, op->bindings, 0));
    /* The key is added even if that exceeds the memory limit, so its row must be known first. */
    m->found[m->keys.count] = has_row ? (uint32_t)m->rows.count - 1 : UINT32_MAX;
    return sdb__keyset_add(&m->keys, run, m->key.data, m->key.size, &number, &is_new);
}

/* A cache must leave the statement's memory to the operators that cannot do without it. */
static uint64_t max_bytes(const struct run *run)
{
    const uint64_t most = run->is_twin ? TWIN_BYTES_MOST : BYTES_MOST;

    return most < run->memory_most / MEMORY_SHARE ? most : run->memory_most / MEMORY_SHARE;
}

void sdb__memo_add(struct memo *m, const struct op *op, bool has_row)
{
    sdb_status status;

    if (m->state != MEMO_KEEPS || m->full) return;
    ASIDE(status = add(m, op, has_row));
    m->full = status != SDB_OK || m->rows.counted + m->keys.counted > max_bytes(op->eval.run);
}

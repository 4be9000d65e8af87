/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scan_keys.c: the keys that a path leads to.
 *
 * Idea: what is known of the first parts of a key is a range, which a cursor keeps to. Keys that
 *   lie apart are jumped to: from one that does not fit to the least one behind it that may. So an
 *   index is of use whose first parts are not known but have few values (skip scan), and one that
 *   tells A from a to a LIKE that does not.
 *
 *     LIKE 'ab%'     Aaron -> Ab     Abel Abner     Adam -> aB     aback abbey     ace: the end
 *
 * Invariants: I1 no key is left out that fits. I2 none is given that is not equal to what is known,
 *   or lies beyond a bound; but one may be that does not match the pattern.
 * Costs: two searches for each value of what is skipped, and for each way in which keys spell the
 *   beginning of a pattern; never more searches than there are keys.
 * Source: Leslie et al., Efficient search of multidimensional B-trees, VLDB 1995.
 * Not here: jumps backwards, except among the spellings of a typed value.
 */
#include <assert.h>
#include <math.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/ops/operators.h"
#include "sql-lite-frontend/method/uncommitted_rows.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/ops/scan.h"
#include "sql-lite-frontend/exec/stored_key.h"

/* ---- ranges ------------------------------------------------------------------------------- */

/* The smallest number that is not below (or above) a bound: false: there is none. */
static bool lowest_number(const struct value *v, bool included, int64_t *out)
{
    if (v->type == VALUE_REAL) {
        double r = included ? ceil(v->r) : floor(v->r);

        if (r >= 0x1p63) return false;
        *out = r < -0x1p63 ? INT64_MIN : (int64_t)r + !included;
        return true;
    }
    if (v->type != VALUE_INT) return false; /* text comes behind all numbers */
    *out = v->i;
    return included || !__builtin_add_overflow(v->i, 1, out);
}

static bool highest_number(const struct value *v, bool included, int64_t *out)
{
    *out = INT64_MAX;
    if (v->type == VALUE_NULL) return false;
    if (v->type == VALUE_REAL) {
        double r = included ? floor(v->r) : ceil(v->r);

        if (r < -0x1p63) return false;
        return r >= 0x1p63 || !__builtin_sub_overflow((int64_t)r, !included, out);
    }
    if (v->type != VALUE_INT) return true;
    *out = v->i;
    return included || !__builtin_sub_overflow(v->i, 1, out);
}

/* The value of a bound, as the column has its values. */
static sdb_status bound_value(struct scan_op *s, struct code *code, enum affinity affinity,
                              struct value *out)
{
    const struct value *value;

    TRY(sdb__code_value(code, &s->op.eval, &value));
    *out = *value;
    /* a large integer is between two reals: it has its own place among them */
    return sdb__value_apply(&s->op.eval.texts, affinity == AFFINITY_REAL ? AFFINITY_NUMERIC
                                                                         : affinity, out);
}

static sdb_status set_number(struct scan_op *s, struct buffer *to, int64_t number)
{
    uint8_t key[ROW_NUMBER_SIZE];

    put_row_number(key, number);
    to->size = 0;
    return sdb__buffer_append(s->op.eval.run->allocator, to, key, sizeof key);
}

/* The lowest and highest rowid within the bounds of the path. */
static sdb_status find_numbers(struct scan_op *s, int64_t *out_low, int64_t *out_high)
{
    const struct path *path = &s->path;
    struct value v;

    *out_low = INT64_MIN;
    *out_high = INT64_MAX;
    if (path->lower && !s->done) {
        TRY(bound_value(s, path->lower, AFFINITY_INTEGER, &v));
        s->done = !lowest_number(&v, path->lower_included, out_low);
    }
    if (path->upper && !s->done) {
        TRY(bound_value(s, path->upper, AFFINITY_INTEGER, &v));
        s->done = !highest_number(&v, path->upper_included, out_high);
    }
    s->done = s->done || *out_low > *out_high;
    return SDB_OK;
}

sdb_status sdb__scan_equal_rowid(struct scan_op *s, struct value value, int64_t *out_rowid)
{
    int64_t high;

    TRY(sdb__value_apply(&s->op.eval.texts, AFFINITY_INTEGER, &value));
    s->done = !lowest_number(&value, true, out_rowid) || !highest_number(&value, true, &high) ||
              *out_rowid != high;
    return SDB_OK;
}

/* By the numbers of rows. */
static sdb_status open_numbers(struct scan_op *s)
{
    int64_t low = INT64_MIN, high = INT64_MAX;
    const struct path *path = &s->path;

    assert(!path->equal_count || s->is_estimate); /* that is a lookup */
    TRY(find_numbers(s, &low, &high));
    s->has_lower = path->lower != NULL;
    s->has_upper = path->upper != NULL && high < INT64_MAX;
    TRY(set_number(s, &s->lower, low));
    return set_number(s, &s->upper, high < INT64_MAX ? high + 1 : high);
}

/* The affinity to apply to a search value, whose bit in path.unconverted is `bit`. */
static enum affinity affinity_of(const struct scan_op *s, const struct part *part, uint32_t bit)
{
    if (s->path.unconverted & bit) return AFFINITY_NONE;
    if (part->expr) return part->is_typed_text ? AFFINITY_TEXT : sdb__expr_affinity(part->expr);
    return part->column >= 0 ? (enum affinity)s->table->columns[part->column].affinity
                             : AFFINITY_INTEGER;
}

static sdb_status add_searched_bound(struct scan_op *s, struct buffer *to, const struct part *part,
                                     const struct value *value)
{
    struct key_site site = {s->op.eval.run, s->table, s->table->keyspace,
                            {s->head.data, s->head.size}, 0};

    if (s->is_estimate) return SDB_END;
    s->has_searched_bounds = true;
    if (part == s->table->key) { /* perhaps after the parts of an index */
        site.head.size = 0;
        site.start = to->size;
    } else if (s->path.index) {
        site.keyspace = s->path.index->keyspace;
    }
    return sdb__key_search(&site, to, part, value);
}

static inline sdb_status add_bound(struct scan_op *s, struct buffer *to, const struct part *part,
                                   const struct value *value)
{
    /* Until a skip scan has found its first key, the bounds only need to exist. */
    if (key_needs_search(part, value) && s->path.skipped && !s->head.size)
        s->has_searched_bounds = true;
    else if (key_needs_search(part, value))
        return add_searched_bound(s, to, part, value);
    return key_add(s->op.eval.run->allocator, to, part, value);
}

/*
 * Adds the value of `code` to one end of a range. `behind`: the end lies behind keys that begin so.
 * Without a code it is where what is nothing ends, or begins in a descending part.
 */
static sdb_status set_end(struct scan_op *s, struct buffer *to, const struct part *part,
                          struct code *code, bool behind)
{
    struct value v = value_null();

    if (code) {
        const uint32_t bit = code == s->path.lower ? UNCONVERTED_LOWER : UNCONVERTED_UPPER;

        TRY(bound_value(s, code, affinity_of(s, part, bit), &v));
        s->done = s->done || v.type == VALUE_NULL;
    }
    TRY(add_bound(s, to, part, &v));
    if (behind) go_behind(to);
    return SDB_OK;
}

/* Both ends have the parts before this one. */
static sdb_status open_range(struct scan_op *s, const struct part *part)
{
    const struct path *p = &s->path;

    if (part->descending) {
        if (p->upper) TRY(set_end(s, &s->lower, part, p->upper, !p->upper_included));
        return set_end(s, &s->upper, part, p->lower, p->lower && p->lower_included);
    }
    TRY(set_end(s, &s->lower, part, p->lower, !p->lower || !p->lower_included));
    if (p->upper) return set_end(s, &s->upper, part, p->upper, p->upper_included);
    go_behind(&s->upper);
    return SDB_OK;
}

/* Adds the bounds of the rowid, which follows the parts of an index. Both ends have those parts. */
static sdb_status open_rowid_range(struct scan_op *s)
{
    const sdb_allocator *a = s->op.eval.run->allocator;
    uint8_t key[ROW_NUMBER_SIZE];
    int64_t low, high;

    TRY(find_numbers(s, &low, &high));
    put_row_number(key, low);
    TRY(sdb__buffer_append(a, &s->lower, key, sizeof key));
    put_row_number(key, high);
    TRY(sdb__buffer_append(a, &s->upper, key, sizeof key));
    go_behind(&s->upper);
    return SDB_OK;
}

/* Puts the parts that are known into s->lower. */
static inline sdb_status add_equal_parts(struct scan_op *s, const struct part *parts)
{
    const struct path *path = &s->path;
    struct buffer *prefix = &s->lower;
    struct value v;

    prefix->size = s->upper.size = 0;
    for (unsigned i = 0; i < path->equal_count; i++) {
        TRY(bound_value(s, path->equal[i], affinity_of(s, &parts[i], 1U << i), &v));
        s->done = s->done || (v.type == VALUE_NULL && !(path->is >> i & 1));
        TRY(add_bound(s, prefix, &parts[i], &v));
    }
    if (prefix->size > SDB_KEY_MAX && !MUTANT(overlong_key_searched)) s->done = true;
    return SDB_OK;
}

sdb_status sdb__scan_equal_key(struct scan_op *s)
{
    return add_equal_parts(s, s->path.index ? s->path.index->parts : s->table->key);
}

/* By an index, or by the primary key of a table without row numbers. */
static sdb_status open_keys(struct scan_op *s, const struct part *parts)
{
    const sdb_allocator *a = s->op.eval.run->allocator;
    const struct path *path = &s->path;
    const struct buffer *prefix = &s->lower;

    TRY(add_equal_parts(s, parts));
    s->equal_size = prefix->size;
    TRY(sdb__buffer_append(a, &s->upper, prefix->data, prefix->size));
    if ((path->lower || path->upper || path->not_null) && !path->converts) {
        const struct part *part =
            key_part_at(s->table, path->index, path->skipped + path->equal_count);

        TRY(part ? open_range(s, part) : open_rowid_range(s));
    } else {
        go_behind(&s->upper);
    }
    s->has_lower = s->lower.size != 0;
    s->has_upper = s->upper.size != 0;
    return SDB_OK;
}

/* ---- spellings of a typed value (types/spelled_keys.h) ------------------------------------ */

static const struct part *spelled_part(const struct scan_op *s)
{
    return key_part_at(s->table, s->path.index, s->path.equal_count);
}

static sdb_status begin_later_part(struct scan_op *s, const struct part *part,
                                   struct later_part *later)
{
    struct value v;

    TRY(bound_value(s, later->equal, later->converts ? AFFINITY_NONE : affinity_of(s, part, 0),
                    &v));
    s->done |= v.type == VALUE_NULL;
    if (later->converts) {
        sdb__spelled_equal(&later->search, later->converts, &v, part->collation == ORDERED_NOCASE);
        return SDB_OK;
    }
    later->key_at = s->later_keys.size;
    if (!key_needs_search(part, &v)) /* the bytes of such a text depend on the earlier parts */
        TRY(key_add(s->op.eval.run->allocator, &s->later_keys, part, &v));
    later->key_size = s->later_keys.size - later->key_at;
    return SDB_OK;
}

static sdb_status begin_spelled(struct scan_op *s)
{
    const struct path *path = &s->path;
    const struct part *part = spelled_part(s);
    const struct value *lower = NULL, *upper = NULL;

    assert(!path->skipped && !path->pattern && !path->distinct);
    if (path->lower) TRY(sdb__code_value(path->lower, &s->op.eval, &lower));
    if (path->upper) TRY(sdb__code_value(path->upper, &s->op.eval, &upper));
    if (!(path->is >> path->equal_count & 1))
        s->done |= (lower && lower->type == VALUE_NULL) || (upper && upper->type == VALUE_NULL);
    if (path->is_converted_equal && lower)
        sdb__spelled_equal(&s->search, path->converts, lower, part->collation == ORDERED_NOCASE);
    else
        sdb__spelled_between(&s->search, path->converts, lower, upper);
    for (struct later_part *later = path->later; later; later = later->next)
        TRY(begin_later_part(s, ++part, later));
    return SDB_OK;
}

/* Judges the part of a key that follows its first `head` bytes. */
static void judge_spelled_key(const struct scan_op *s, const struct spelled_search *search,
                              const struct part *part, sdb_slice key, size_t head,
                              struct spelled_move *out)
{
    const uint8_t *bytes = (const uint8_t *)key.data + head;
    const size_t size = key.size - head < SPELLED_KEY_MAX ? key.size - head : SPELLED_KEY_MAX;
    uint8_t turned[SPELLED_KEY_MAX];

    assert(key.size >= head);
    for (size_t i = 0; part->descending && i < size; i++) turned[i] = (uint8_t)~bytes[i];
    sdb__spelled_judge(search, (sdb_slice){part->descending ? turned : bytes, size},
                       part->descending == s->path.backwards, out);
}

static sdb_status follow_move(struct scan_op *s, const struct spelled_move *move,
                              const struct part *part, size_t head, sdb_slice *key,
                              sdb_slice *value)
{
    const sdb_allocator *a = s->op.eval.run->allocator;
    sdb_slice target;

    if (move->verdict == SPELLED_SKIP)
        return s->path.backwards ? sdb_cursor_prev(s->cursor, key, value)
                                 : sdb_cursor_next(s->cursor, key, value);
    if (!move->size && head == s->equal_size) return SDB_END;
    s->target.size = 0;
    TRY(sdb__buffer_append(a, &s->target, key->data, head));
    TRY(sdb__buffer_append(a, &s->target, move->prefix, move->size));
    if (part->descending) sdb__ordered_turn(&s->target, head);
    if (!move->size || (move->verdict == SPELLED_LEAVE) != s->path.backwards) go_behind(&s->target);
    target = (sdb_slice){s->target.data, s->target.size};
    if (!s->path.backwards)
        return target.size ? sdb_cursor_seek(s->cursor, target, key, value) : SDB_END;
    TRY(sdb_cursor_seek_back(s->cursor, target, key, value));
    return compare_bytes(key->data, key->size, target.data, target.size) < 0
               ? SDB_OK : sdb_cursor_prev(s->cursor, key, value);
}

/* Unless a later part without a conversion has the wanted bytes, seeks to the next key that may. */
static sdb_status seek_later_key(struct scan_op *s, const struct later_part *later, size_t head,
                                 sdb_slice *key, sdb_slice *value, bool *out_fits)
{
    const sdb_allocator *a = s->op.eval.run->allocator;
    const uint8_t *wanted = s->later_keys.data + later->key_at;
    const size_t size = key->size - head < later->key_size ? key->size - head : later->key_size;
    const int order =
        compare_bytes((const uint8_t *)key->data + head, size, wanted, later->key_size);

    *out_fits = order == 0;
    if (*out_fits) return SDB_OK;
    s->target.size = 0;
    TRY(sdb__buffer_append(a, &s->target, key->data, head));
    if (order < 0)
        TRY(sdb__buffer_append(a, &s->target, wanted, later->key_size));
    else
        go_behind(&s->target);
    if (!s->target.size) return SDB_END;
    return sdb_cursor_seek(s->cursor, (sdb_slice){s->target.data, s->target.size}, key, value);
}

/* Moves the cursor on, unless all parts of its key may be wanted. */
static sdb_status move_to_spelled(struct scan_op *s, sdb_slice *key, sdb_slice *value,
                                  bool *out_fits)
{
    const struct later_part *later = s->path.backwards ? NULL : s->path.later;
    const struct part *part = spelled_part(s);
    size_t head = s->equal_size;
    struct spelled_move move;

    judge_spelled_key(s, &s->search, part, *key, head, &move);
    for (; later && move.verdict == SPELLED_TAKE; later = later->next) {
        head += key_parts_size((sdb_slice){(const uint8_t *)key->data + head, key->size - head},
                               part++, 1);
        if (later->converts) judge_spelled_key(s, &later->search, part, *key, head, &move);
        if (!later->key_size) continue;
        TRY(seek_later_key(s, later, head, key, value, out_fits));
        if (!*out_fits) return SDB_OK;
    }
    *out_fits = move.verdict == SPELLED_TAKE;
    return *out_fits ? SDB_OK : follow_move(s, &move, part, head, key, value);
}

static sdb_status find_spelled(struct scan_op *s, sdb_slice *key, sdb_slice *value)
{
    bool fits = false;

    for (unsigned moves = 1; !fits; moves++) {
        if (moves % ROWS == 0) TRY(run_check(s->op.eval.run));
        TRY(move_to_spelled(s, key, value, &fits));
    }
    return SDB_OK;
}

/* ---- jumps -------------------------------------------------------------------------------- */

static const struct part *parts_of(const struct scan_op *s)
{
    return s->path.index ? s->path.index->parts : s->table->key;
}

/* Says which two bytes a part may have at its next place. */
static void allow(struct spellings *to, const struct part *part, uint8_t low, uint8_t high)
{
    to->low[to->size] = part->descending ? (uint8_t)~high : low;
    to->high[to->size++] = part->descending ? (uint8_t)~low : high;
}

/* How a part may begin that matches the path's pattern. */
static void spell(struct scan_op *s, const struct part *part)
{
    struct beginning b = sdb__pattern_beginning(s->path.pattern, s->op.eval.run);
    bool nocase = (b.nocase && !MUTANT(pattern_in_one_case)) || part->collation == ORDERED_NOCASE;

    s->done = s->done || s->path.pattern->text->type == VALUE_NULL;
    if (part->collation == ORDERED_TIMESTAMP)
        b.size = (unsigned)ordered_timestamp_size(b.bytes, b.size);
    s->spellings.size = 0;
    if (b.size) allow(&s->spellings, part, ORDERED_TAG_TEXT, ORDERED_TAG_BYTES);
    for (unsigned i = 0; i < b.size; i++) {
        uint8_t small = b.bytes[i] | 0x20;

        if (nocase && small >= 'a' && small <= 'z')
            allow(&s->spellings, part, small ^ 0x20, small);
        else
            allow(&s->spellings, part, b.bytes[i], b.bytes[i]);
    }
}

/* The next key to look at begins with `size` bytes of this one, and `more`. */
static sdb_status aim(struct scan_op *s, sdb_slice key, size_t size, sdb_slice more)
{
    const sdb_allocator *a = s->op.eval.run->allocator;

    TRY(sdb__buffer_append(a, &s->target, key.data, size));
    return sdb__buffer_append(a, &s->target, more.data, more.size);
}

/* It lies behind all that begin with those bytes. END: there is none. */
static sdb_status aim_behind(struct scan_op *s, sdb_slice key, size_t size)
{
    TRY(sdb__buffer_append(s->op.eval.run->allocator, &s->target, key.data, size));
    go_behind(&s->target);
    return s->target.size && !MUTANT(skip_scan_ends_early) ? SDB_OK : SDB_END;
}

/* Aims at the next spelling, unless a key has one. `head`: bytes of what is skipped. */
static sdb_status aim_at_spelling(struct scan_op *s, sdb_slice key, size_t head)
{
    const struct spellings *p = &s->spellings;
    const uint8_t *bytes = key.data;
    size_t from = head + s->equal_size, i = 0;

    while (i < p->size && from + i < key.size &&
           (bytes[from + i] == p->low[i] || bytes[from + i] == p->high[i]))
        i++;
    if (i == p->size || from + i >= key.size) return SDB_OK;
    if (bytes[from + i] < p->low[i])
        return aim(s, key, from + i, (sdb_slice){p->low + i, p->size - i});
    while (bytes[from + i] >= p->high[i])
        if (i-- == 0) return aim_behind(s, key, head);
    TRY(aim(s, key, from + i, (sdb_slice){p->high + i, 1}));
    return aim(s, key, 0, (sdb_slice){p->low + i + 1, p->size - i - 1});
}

/* Has s->target be where to go on behind a key; empty: the key fits. END. */
static sdb_status judge(struct scan_op *s, sdb_slice key)
{
    size_t head = key_parts_size(key, parts_of(s), s->path.skipped);
    const uint8_t *rest = (const uint8_t *)key.data + head;

    s->target.size = 0;
    if (head && s->has_searched_bounds &&
        (head != s->head.size || memcmp(key.data, s->head.data, head) != 0)) {
        s->head.size = 0;
        TRY(sdb__buffer_append(s->op.eval.run->allocator, &s->head, key.data, head));
        TRY(open_keys(s, parts_of(s) + s->path.skipped));
    }
    if (head && s->has_upper &&
        compare_bytes(rest, key.size - head, s->upper.data, s->upper.size) >= 0)
        return aim_behind(s, key, head);
    if (head && s->has_lower &&
        compare_bytes(rest, key.size - head, s->lower.data, s->lower.size) < 0)
        return aim(s, key, head, (sdb_slice){s->lower.data, s->lower.size});
    return aim_at_spelling(s, key, head);
}

sdb_status sdb__scan_jump(struct scan_op *s, sdb_slice *key, sdb_slice *value)
{
    if (s->path.converts) return find_spelled(s, key, value);
    for (unsigned jumps = 1;; jumps++) {
        TRY(judge(s, *key));
        if (!s->target.size) return SDB_OK;
        if (jumps % ROWS == 0) TRY(run_check(s->op.eval.run));
        TRY(sdb_cursor_seek(s->cursor, (sdb_slice){s->target.data, s->target.size}, key, value));
    }
}

sdb_status sdb__scan_next_distinct(struct scan_op *s, sdb_slice *key, sdb_slice *value)
{
    if (s->target.size)
        TRY(sdb_cursor_seek(s->cursor, (sdb_slice){s->target.data, s->target.size}, key, value));
    else
        TRY(sdb_cursor_next(s->cursor, key, value));
    s->target.size = 0;
    TRY(sdb__buffer_append(s->op.eval.run->allocator, &s->target, key->data,
                           key_parts_size(*key, parts_of(s), s->path.distinct)));
    go_behind(&s->target);
    s->done = !s->target.size;
    return SDB_OK;
}

/* ---- cursors ------------------------------------------------------------------------------ */

static sdb_status open_cursor(struct scan_op *s)
{
    const sdb_slice lower = {s->lower.data, s->lower.size}, upper = {s->upper.data, s->upper.size};
    const sdb_range range = {.lower = s->has_lower ? &lower : NULL,
                             .upper = s->has_upper ? &upper : entries_end(s->path.index)};
    const sdb_range whole = {.upper = entries_end(s->path.index)};

    TRY(sdb_cursor_open(table_txn(s->op.eval.run, s->table),
                        s->path.index ? s->path.index->keyspace : s->table->keyspace,
                        s->path.skipped ? &whole : &range, &s->cursor));
    if (scan_omits_records(s)) sdb__cursor_omit_values(s->cursor);
    else if (s->omits_large && !s->path.index) sdb__cursor_omit_large(s->cursor);
    return SDB_OK;
}

static inline sdb_status find_range(struct scan_op *s)
{
    s->done = s->has_lower = s->has_upper = false;
    return !s->path.index && !s->table->without_rowid
               ? open_numbers(s) : open_keys(s, parts_of(s) + s->path.skipped);
}

static sdb_status count_range(struct scan_op *s, uint64_t *out_rows)
{
    sdb_slice lower, upper;

    TRY(find_range(s));
    if (s->done) return SDB_OK;
    lower = (sdb_slice){s->lower.data, s->lower.size};
    upper = (sdb_slice){s->upper.data, s->upper.size};
    return sdb__estimate_keys(s->table,
                              s->path.index ? s->path.index->keyspace : s->table->keyspace,
                              &(sdb_range){.lower = s->has_lower ? &lower : NULL,
                                           .upper = s->has_upper ? &upper
                                                                 : entries_end(s->path.index)},
                              out_rows);
}

double sdb__scan_estimate(struct run *run, const struct table *table, const struct path *path)
{
    struct scan_op s = {.op.eval = {run, {.allocator = run->allocator}}, .table = table,
                        .path = *path, .is_estimate = true};
    uint64_t rows = 0;
    sdb_status status;

    ASIDE(status = count_range(&s, &rows));
    sdb__buffer_done(run->allocator, &s.lower);
    sdb__buffer_done(run->allocator, &s.upper);
    sdb__arena_done(&s.op.eval.texts);
    return status == SDB_OK ? (double)rows : -1;
}

sdb_status sdb__scan_begin(struct scan_op *s)
{
    const struct path *path = &s->path;

    s->target.size = s->head.size = s->later_keys.size = 0;
    TRY(find_range(s));
    if (path->pattern) spell(s, parts_of(s) + path->skipped + path->equal_count);
    if (path->converts) TRY(begin_spelled(s));
    return s->done ? SDB_OK : open_cursor(s);
}

sdb_status sdb__scan_between(struct scan_op *s, int64_t low, int64_t high)
{
    s->has_lower = true;
    s->has_upper = high < INT64_MAX;
    TRY(set_number(s, &s->lower, low));
    TRY(set_number(s, &s->upper, s->has_upper ? high + 1 : high));
    return open_cursor(s);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* use_record.c: see use_record.h. */
#include "sql-lite-frontend/exec/use_record.h"

#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/builtin.h"

enum { USE_WRITES = 1, USE_IS_EMPTY = 2 };
enum { USE_NAME, USE_MODULE, USE_OBJECT, USE_TEXTS };
enum { USE_TAG_BYTES = 2, USE_TEXT_MAX = 4096 };

/* ---- the encoding ------------------------------------------------------------------------- */

static uint8_t *put_use_field(uint8_t *at, sdb_slice field)
{
    assert(field.size <= UINT16_MAX);
    at[0] = (uint8_t)(field.size >> 8);
    at[1] = (uint8_t)field.size;
    if (field.size) memcpy(at + 2, field.data, field.size);
    return at + 2 + field.size;
}

static sdb_status append_use_field(const sdb_allocator *allocator, struct buffer *out,
                                   sdb_slice field)
{
    TRY(sdb__buffer_reserve(allocator, out, out->size + 2 + field.size));
    out->size = (size_t)(put_use_field(out->data + out->size, field) - out->data);
    return SDB_OK;
}

static bool take_use_field(sdb_slice *rest, sdb_slice *out)
{
    const uint8_t *bytes = rest->data;

    if (rest->size < 2) return false;
    *out = (sdb_slice){bytes + 2, (size_t)bytes[0] << 8 | bytes[1]};
    if (out->size > rest->size - 2) return false;
    *rest = (sdb_slice){bytes + 2 + out->size, rest->size - 2 - out->size};
    return true;
}

/* An argument that has no bytes is recorded as empty, which stands for any key. */
static sdb_slice recorded_argument(sdb_call *call, unsigned number)
{
    sdb_slice bytes = {0};
    sdb_status status;

    if (sdb_arg_type(call, number) == SDB_NULL) return bytes;
    ASIDE(status = sdb__builtin_bytes(call, number, &bytes));
    return status == SDB_OK ? bytes : (sdb_slice){0};
}

/* Replaces the content of `out`, which ends with the key. SDB_END: a name is too long to record. */
static sdb_status encode_use(const sdb_allocator *allocator, const struct sql_use *use,
                             struct buffer *out, size_t *out_key_size)
{
    const sdb_slice texts[USE_TEXTS] = {
        {use->name, strlen(use->name) + 1},
        {use->module, use->module ? strlen(use->module) + 1 : 0},
        use->call ? recorded_argument(use->call, 0) : use->object};
    const sdb_slice key = use->call ? recorded_argument(use->call, 1) : use->prefix;
    const size_t key_size = key.size < USE_TEXT_MAX ? key.size : USE_TEXT_MAX;
    size_t size = USE_TAG_BYTES + key_size;

    for (unsigned i = 0; i < USE_TEXTS; i++) {
        if (texts[i].size > USE_TEXT_MAX) return SDB_END;
        size += 2 + texts[i].size;
    }
    TRY(sdb__buffer_reserve(allocator, out, size));
    uint8_t *at = out->data;

    *at++ = (uint8_t)use->kind;
    *at++ = (uint8_t)((use->writes ? USE_WRITES : 0) | (use->is_empty ? USE_IS_EMPTY : 0));
    for (unsigned i = 0; i < USE_TEXTS; i++) at = put_use_field(at, texts[i]);
    if (key_size) memcpy(at, key.data, key_size);
    out->size = size;
    *out_key_size = key_size;
    return SDB_OK;
}

static bool is_terminated_field(sdb_slice text)
{
    return text.size && !((const char *)text.data)[text.size - 1];
}

static bool decode_use(sdb_slice bytes, struct sql_use *out)
{
    const uint8_t *tag = bytes.data;
    sdb_slice texts[USE_TEXTS];

    if (bytes.size < USE_TAG_BYTES || tag[0] > SQL_USES_UNKNOWN) return false;
    bytes = (sdb_slice){tag + USE_TAG_BYTES, bytes.size - USE_TAG_BYTES};
    for (unsigned i = 0; i < USE_TEXTS; i++)
        if (!take_use_field(&bytes, &texts[i])) return false;
    *out = (struct sql_use){(enum sql_use_kind)tag[0], texts[USE_NAME].data,
                            .writes = (tag[1] & USE_WRITES) != 0,
                            .is_empty = (tag[1] & USE_IS_EMPTY) != 0,
                            .module = texts[USE_MODULE].size ? texts[USE_MODULE].data : NULL,
                            .prefix = bytes, .object = texts[USE_OBJECT]};
    return is_terminated_field(texts[USE_NAME]) &&
           (!out->module || is_terminated_field(texts[USE_MODULE]));
}

sdb_status sdb__use_record_check(const sdb_sql *sql, const char *name, sdb_slice record)
{
    while (record.size) {
        struct sql_use use;
        sdb_slice bytes;

        if (!take_use_field(&record, &bytes) || !decode_use(bytes, &use))
            return FAIL(SDB_CORRUPT, "the record of what %.100s has read is damaged", name);
        if (use.kind == SQL_USES_UNKNOWN) use.name = name;
        const sdb_status status = sdb__use_check(sql, &use);

        /* The guard's message names the object, and that name may come from forbidden data. */
        if (status == SDB_DENIED && use.kind != SQL_USES_UNKNOWN)
            return FAIL(SDB_DENIED, "cannot read %.100s, because its last refresh used data that "
                        "this connection may not use", name);
        TRY(status);
    }
    return SDB_OK;
}

/* ---- the set of uses ---------------------------------------------------------------------- */

static size_t shared_use_bytes(const struct buffer *a, const struct buffer *b)
{
    size_t size = 0;

    while (size < a->size && size < b->size && a->data[size] == b->data[size]) size++;
    return size;
}

/* Returns 0 if `recorded` is a prefix of `use`, and otherwise their order. */
static int compare_recorded_use(const struct buffer *recorded, const struct buffer *use)
{
    const bool is_longer = recorded->size > use->size;
    const int order = memcmp(recorded->data, use->data, is_longer ? use->size : recorded->size);

    return order ? order : is_longer;
}

/* Returns the size of the common prefix of two keys, or -1 if the uses differ in more than that. */
static int shared_key_bytes(const struct buffer *a, const struct buffer *b)
{
    struct sql_use shared;

    return decode_use((sdb_slice){a->data, shared_use_bytes(a, b)}, &shared)
               ? (int)shared.prefix.size : -1;
}

static void drop_covered_uses(struct use_recorder *r, unsigned at)
{
    struct buffer *use = &r->uses[at];

    while (at + 1 < r->count && compare_recorded_use(use, use + 1) == 0) {
        sdb__buffer_done(r->sql->allocator, use + 1);
        memmove(use + 1, use + 2, (--r->count - at - 1) * sizeof *use);
    }
}

/* Shortens a recorded use to cover `use` too, if their keys are similar enough. */
static bool widen_recorded_use(struct use_recorder *r, unsigned at, const struct buffer *use)
{
    if (shared_key_bytes(&r->uses[at], use) < r->merge_bytes) return false;
    r->uses[at].size = shared_use_bytes(&r->uses[at], use);
    return true;
}

/* Each call lowers `merge_bytes`, so there are few. */
static void merge_closest_uses(struct use_recorder *r)
{
    int longest = -1;

    for (unsigned i = 0; i + 1 < r->count; i++) {
        const int size = shared_key_bytes(&r->uses[i], &r->uses[i + 1]);

        if (size > longest) longest = size;
    }
    assert(longest < r->merge_bytes);
    if (longest < 0) {
        r->has_overflowed = true;
        return;
    }
    r->merge_bytes = longest;
    for (unsigned i = 0; i + 1 < r->count; i++)
        if (widen_recorded_use(r, i, &r->uses[i + 1])) drop_covered_uses(r, i);
}

/* Takes the memory of `use` if it needs an entry of its own. */
static void add_recorded_use(struct use_recorder *r, struct buffer *use, size_t key_size)
{
    const size_t kept = (size_t)r->merge_bytes, ignored = key_size > kept ? key_size - kept : 0;
    uint8_t *hint = &r->hints[sdb__digest(use->data, use->size - ignored, 0) % USE_HINTS];
    unsigned at = 0;

    if (*hint < r->count && compare_recorded_use(&r->uses[*hint], use) == 0) return;
    for (unsigned end = r->count; at < end;) {
        const unsigned middle = (at + end) / 2;
        const int order = compare_recorded_use(&r->uses[middle], use);

        *hint = (uint8_t)middle;
        if (order == 0) return;
        if (order < 0) at = middle + 1;
        else end = middle;
    }
    if (at && widen_recorded_use(r, at - 1, use)) return;
    if (at < r->count && widen_recorded_use(r, at, use)) return;
    assert(r->count <= USE_RECORD_MAX);
    memmove(&r->uses[at + 1], &r->uses[at], (r->count++ - at) * sizeof *use);
    r->uses[at] = *use;
    *use = (struct buffer){0};
    drop_covered_uses(r, at);
    if (r->count > USE_RECORD_MAX) merge_closest_uses(r);
}

/* ---- the guard ---------------------------------------------------------------------------- */

static sdb_status record_use(void *context, const struct sql_use *use)
{
    struct use_recorder *r = context;
    size_t key_size = 0;

    if (r->outer_uses) TRY(r->outer_uses->check(r->outer_uses->context, use));
    (void)pthread_mutex_lock(&r->lock);
    const sdb_status status = encode_use(r->sql->allocator, use, &r->encoded, &key_size);

    r->has_indirect_use |= use->kind == SQL_USES_TABLE ? !!use->module : !use->reads_only_arguments;
    r->has_overflowed |= status == SDB_END;
    if (status == SDB_OK && !r->has_overflowed) add_recorded_use(r, &r->encoded, key_size);
    (void)pthread_mutex_unlock(&r->lock);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_verdict authorize_recorded(void *context, const sdb_access *access)
{
    const struct guard *outer = &((const struct use_recorder *)context)->outer;

    return outer->fn ? outer->fn(outer->context, access) : SDB_ALLOW;
}

static const char *withhold_recorded(void *context, const char *text)
{
    const struct use_guard *outer = ((const struct use_recorder *)context)->outer_uses;

    return outer ? outer->withhold(outer->context, text) : text;
}

sdb_status sdb__use_recorder_new(sdb_sql *sql, struct use_recorder **out)
{
    struct use_recorder *r = sdb__mem_zalloc(sql->allocator, 1, sizeof *r);

    if (!r) return SDB_NOMEM;
    r->sql = sql;
    r->merge_bytes = USE_TEXT_MAX + 1;
    r->guard = (struct use_guard){authorize_recorded, record_use, withhold_recorded, .context = r};
    r->outer = sql->guard;
    r->outer_uses = sdb__use_guard_active(sql);
    (void)pthread_mutex_init(&r->lock, NULL);
    sdb__use_guard_set(sql, &r->guard);
    *out = r;
    return SDB_OK;
}

sdb_status sdb__use_recorder_write(const struct use_recorder *r, struct buffer *out)
{
    static const uint8_t unknown[] = {SQL_USES_UNKNOWN, 0, 0, 1, 0, 0, 0, 0, 0};

    if (r->has_overflowed)
        return append_use_field(r->sql->allocator, out, (sdb_slice){unknown, sizeof unknown});
    for (unsigned i = 0; i < r->count; i++)
        TRY(append_use_field(r->sql->allocator, out,
                             (sdb_slice){r->uses[i].data, r->uses[i].size}));
    return SDB_OK;
}

void sdb__use_recorder_free(struct use_recorder *r)
{
    if (r->sql->guard.context == &r->guard) r->sql->guard = r->outer;
    for (unsigned i = 0; i < r->count; i++) sdb__buffer_done(r->sql->allocator, &r->uses[i]);
    sdb__buffer_done(r->sql->allocator, &r->encoded);
    (void)pthread_mutex_destroy(&r->lock);
    sdb__mem_free(r->sql->allocator, r);
}

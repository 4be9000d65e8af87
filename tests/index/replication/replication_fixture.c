/* SPDX-License-Identifier: Apache-2.0 */
/* replication_fixture.c: see replication_fixture.h. */
#include "tests/index/replication/replication_fixture.h"

#include "engine/base/bytes.h"
#include "index/kv/replication/replication_pieces.h"

void group_append(struct group *g, uint64_t term, sdb_slice entry)
{
    void *copy = malloc(entry.size + 1);

    ck_assert(copy && g->last_index + 1 < LOG_MAX);
    if (entry.size) memcpy(copy, entry.data, entry.size);
    g->log[++g->last_index] = (struct log_entry){term, {copy, entry.size}, copy};
}

static sdb_status replicate(void *context, uint64_t term, sdb_slice entry)
{
    struct member *m = context;

    ck_assert_uint_le(entry.size, KIB);
    if (m->group->refuses) return SDB_FULL;
    group_append(m->group, term, entry);
    return SDB_OK;
}

static int drive(void *context)
{
    struct member *m = context;
    void (*meanwhile)(void) = m->group->meanwhile;

    m->group->meanwhile = NULL;
    if (meanwhile) {
        meanwhile();
        return 1;
    }
    if (m->group->has_no_quorum || m->fed == m->group->last_index) return -1;
    member_apply_to(m, m->fed + 1);
    return 1;
}

sdb_replication_info member_info(const struct member *m)
{
    sdb_replication_info info = {.size = sizeof info};

    sdb_replication_stat(m->replication, &info);
    return info;
}

void member_open(struct member *m)
{
    const sdb_replication_options options = {.size = sizeof options, .replicate = replicate,
                                             .drive = drive, .context = m, .entry_max_bytes = KIB};

    m->db = kv_open(m->io, &m->options);
    sdb__db_set_clock(m->db, kv_tell_time);
    OK(sdb_replication_open(m->db, &options, &m->replication));
    sdb__replication_use_pieces(m->replication, m->group->piece_min_bytes);
    OK(sdb_sql_open(m->db, NULL, &m->sql));
    m->fed = member_info(m).applied.index;
}

void member_close(struct member *m)
{
    sdb_sql_close(m->sql);
    sdb_replication_close(m->replication);
    OK(sdb_close(m->db));
}

void member_crash(struct member *m, uint64_t seed)
{
    sdb__sim_power_off_at(m->io, sdb__sim_steps(m->io) + 1);
    sdb_sql_close(m->sql);
    sdb_replication_close(m->replication);
    (void)sdb_close(m->db);
    OK(sdb__sim_restart(m->io, seed));
    member_open(m);
    ck_assert(!member_info(m).was_modified);
}

void member_apply_to(struct member *m, uint64_t index)
{
    while (m->fed < index) {
        const struct log_entry *entry = &m->group->log[++m->fed];

        MUST(sdb_replication_apply(m->replication, (sdb_position){entry->term, m->fed},
                                   entry->bytes));
    }
}

void member_apply(struct member *m)
{
    member_apply_to(m, m->group->last_index);
}

void member_receive(struct member *to, const struct member *from, sdb_transfer **out_transfer)
{
    static uint8_t chunk[50000];
    sdb_transfer_info info;
    sdb_transfer *source;
    uint64_t at;

    OK(sdb_transfer_create(from->replication, &info, &source));
    ck_assert_uint_eq(info.position.index, member_info(from).applied.index);
    OK(sdb_transfer_receive(to->replication, info.id, info.bytes, &at, out_transfer));
    for (size_t size; at < info.bytes; at += size) {
        size = info.bytes - at < sizeof chunk ? (size_t)(info.bytes - at) : sizeof chunk;
        OK(sdb_transfer_read(source, at, chunk, size));
        OK(sdb_transfer_write(*out_transfer, at, (sdb_slice){chunk, size}));
    }
    sdb_transfer_close(source);
}

void member_install(struct member *to, const struct member *from)
{
    sdb_transfer *transfer;

    member_receive(to, from, &transfer);
    OK(sdb_transfer_install(transfer));
    sdb_transfer_close(transfer);
    to->fed = member_info(to).applied.index;
}

void group_switch(struct group *g)
{
    struct member *next = g->follower;

    sdb_replication_follow(g->leader->replication, "ask the other one");
    g->follower = g->leader;
    g->leader = next;
    group_append(g, ++g->term, (sdb_slice){NULL, 0});
    member_apply(next);
    OK(sdb_replication_lead(next->replication, SDB_ROLE_LEADER, g->term));
}

void group_use_pieces(struct group *g, uint64_t min_bytes)
{
    g->piece_min_bytes = min_bytes;
    for (unsigned i = 0; i < MEMBERS; i++)
        sdb__replication_use_pieces(g->members[i].replication, min_bytes);
}

void group_truncate(struct group *g, uint64_t index)
{
    for (; g->last_index > index; g->last_index--) free(g->log[g->last_index].memory);
}

void group_open(struct group *g)
{
    *g = (struct group){.log = calloc(LOG_MAX, sizeof *g->log)};
    ck_assert_ptr_nonnull(g->log);
    kv_clock_ms = 1700000000000;
    for (unsigned i = 0; i < MEMBERS; i++) {
        struct member *m = &g->members[i];

        *m = (struct member){.group = g, .io = kv_disk(i + 1), .options = kv_options(4096u << i)};
        m->options.txn_memory_bytes = 32 * (uint64_t)KIB;
        member_open(m);
    }
    g->follower = &g->members[0];
    g->leader = &g->members[1];
    group_switch(g);
}

void group_close(struct group *g)
{
    for (unsigned i = 0; i < MEMBERS; i++) {
        kv_check_sound(g->members[i].db);
        member_close(&g->members[i]);
        sdb__io_free(g->members[i].io);
    }
    group_truncate(g, 0);
    free(g->log);
}

uint64_t keyspace_digest(sdb_txn *txn, sdb_keyspace *keyspace)
{
    uint64_t digest = 0, expiry;
    sdb_slice key, value;
    sdb_cursor *cursor;
    sdb_status status;

    MUST(sdb_cursor_open(txn, keyspace, NULL, &cursor));
    while ((status = sdb_cursor_next(cursor, &key, &value)) == SDB_OK) {
        digest = sdb__digest(value.data, value.size, sdb__digest(key.data, key.size, digest));
        MUST(sdb_expiry_get(txn, keyspace, key, &expiry));
        digest += expiry;
    }
    IS(status, SDB_END);
    sdb_cursor_close(cursor);
    return digest;
}

uint64_t content_digest(sdb_db *db)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "";
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    uint64_t digest = 0, ttl_ms;

    while (sdb_keyspace_next(db, name, name) == SDB_OK) {
        sdb_keyspace *keyspace = kv_keyspace(db, name);

        MUST(sdb_keyspace_ttl(keyspace, &ttl_ms));
        digest = sdb__digest(name, strlen(name), digest + ttl_ms + keyspace_digest(txn, keyspace));
    }
    sdb_txn_abort(txn);
    return digest;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* replication_damage.c: a write to a damaged page of a primary, a leader or a follower. */
#include "tests/index/replication/replication_fixture.h"

static struct group g;

static void set_up(void)
{
    group_open(&g);
    kv_put_text(kv_keyspace(g.leader->db, "bad"), "key", "marked value");
    kv_put_text(kv_keyspace(g.leader->db, "good"), "key", "fine");
    member_apply(g.follower);
}

/* Closes the member, flips a bit in each copy of the marked value, and opens it again. */
static void flip_marked_value(struct member *m, const char *text)
{
    struct io_queue *queue;
    struct io_file *file;
    unsigned flips = 0;
    uint64_t size;
    char *data;

    member_close(m);
    OK(sdb__io_open(m->io, KV_PATH, 0, &file));
    OK(sdb__io_size(file, &size));
    OK(sdb__io_queue_new(m->io, 1, &queue));
    data = malloc(size);
    OK(sdb__io_read(queue, file, data, size, 0));
    sdb__io_queue_free(queue);
    sdb__io_close(file);
    for (char *at = data; (at = memmem(at, size - (size_t)(at - data), text, strlen(text))); at++) {
        OK(sdb__sim_flip(m->io, KV_PATH, (uint64_t)(at - data), 5));
        flips++;
    }
    free(data);
    ck_assert_uint_gt(flips, 0);
    member_open(m);
}

START_TEST(a_leader_or_a_primary_refuses_the_write_and_goes_on)
{
    struct member *m = g.leader;
    uint64_t last_index;

    flip_marked_value(m, "marked value");
    OK(sdb_replication_lead(m->replication, _i ? SDB_ROLE_PRIMARY : SDB_ROLE_LEADER, g.term));
    last_index = g.last_index;
    IS(sdb_put(NULL, kv_keyspace(m->db, "bad"), TEXT("other"), TEXT("x")), SDB_CORRUPT);
    ck_assert_uint_eq(g.last_index, last_index);
    kv_put_text(kv_keyspace(m->db, "good"), "key", "changed");
    flip_marked_value(m, "Marked value");
    kv_expect(kv_keyspace(m->db, "good"), "key", "changed");
    kv_expect(kv_keyspace(m->db, "bad"), "other", NULL);
    group_close(&g);
}
END_TEST

START_TEST(a_follower_refuses_the_entry_and_stays_readable)
{
    struct member *m = g.follower;

    flip_marked_value(m, "marked value");
    kv_put_text(kv_keyspace(g.leader->db, "bad"), "other", "x");
    IS(sdb_replication_apply(m->replication, (sdb_position){g.term, g.last_index},
                             g.log[g.last_index].bytes), SDB_CORRUPT);
    kv_expect(kv_keyspace(m->db, "good"), "key", "fine");
    ck_assert_uint_eq(member_info(m).applied.index, g.last_index - 1);
    flip_marked_value(m, "Marked value");
    member_apply(m);
    ck_assert_uint_eq(content_digest(m->db), content_digest(g.leader->db));
    group_close(&g);
}
END_TEST

TCase *damage_cases(void)
{
    TCase *cases = tcase_create("damage");

    tcase_add_checked_fixture(cases, set_up, NULL);
    tcase_set_timeout(cases, 30);
    if (getenv("SDB_TEST_ENCRYPTED")) return cases; /* the value cannot be found in the file */
    tcase_add_loop_test(cases, a_leader_or_a_primary_refuses_the_write_and_goes_on, 0, 2);
    tcase_add_test(cases, a_follower_refuses_the_entry_and_stays_readable);
    return cases;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * orphan_filter.c: deleting a user takes one write, and a filter removes the posts later.
 *
 *     cc orphan_filter.c $(pkg-config --cflags --libs sdb) -o filter && ./filter
 *
 * Prints
 *
 *     kept 1, removed 2
 */
#include <sdb/compaction_filter.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void must(sdb_status status)
{
    if (status == SDB_OK) return;
    (void)fprintf(stderr, "%s: %s\n", sdb_status_name(status), sdb_errmsg());
    exit(1);
}

static sdb_slice text(const char *string)
{
    return (sdb_slice){string, strlen(string)};
}

/* The value of a post is its author's key in `users`. */
static sdb_status remove_orphan(void *users, sdb_txn *txn, sdb_slice key, sdb_slice author,
                                sdb_compaction_decision *decision)
{
    sdb_slice profile;
    sdb_status status = sdb_get(txn, users, author, &profile);

    (void)key;
    if (status != SDB_NOTFOUND) return status;
    sdb_compaction_remove(decision);
    return SDB_OK;
}

int main(void)
{
    sdb_compaction_filter_options options = SDB_COMPACTION_FILTER_OPTIONS_INIT;
    sdb_compaction_filter_stats stats = {.size = sizeof stats};
    sdb_keyspace *users, *posts;
    sdb_db *db;

    must(sdb_open(":memory:", NULL, &db));
    must(sdb_keyspace_open(db, "users", 0, &users));
    must(sdb_keyspace_open(db, "posts", 0, &posts));
    must(sdb_put(NULL, users, text("u1"), text("first user")));
    must(sdb_put(NULL, users, text("u2"), text("second user")));
    must(sdb_put(NULL, posts, text("p1"), text("u1")));
    must(sdb_put(NULL, posts, text("p2"), text("u2")));
    must(sdb_put(NULL, posts, text("p3"), text("u2")));

    /* Without this flag, a thread also runs a pass now, and then one every hour. */
    options.flags = SDB_COMPACTION_FILTER_MANUAL;
    options.bytes_per_second = 10 << 20;
    must(sdb_compaction_filter_set(posts, remove_orphan, users, &options));

    must(sdb_del(NULL, users, text("u2")));
    must(sdb_compaction_filter_run(posts, NULL, NULL, NULL));
    must(sdb_compaction_filter_stat(posts, &stats));
    printf("kept %llu, removed %llu\n", (unsigned long long)stats.kept,
           (unsigned long long)stats.removed);
    must(sdb_close(db));
    return 0;
}

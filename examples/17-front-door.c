/* SPDX-License-Identifier: Apache-2.0 */
/*
 * 17-front-door.c: blocks together. Requests come through a channel, find their route while routes
 * change, pass their user's limit within that of all, and wait by urgency in a room for three.
 *
 *     cc 17-front-door.c $(pkg-config --cflags --libs sdb) -o front-door && ./front-door
 *
 * Prints
 *
 *     /nowhere: no route
 *     /shop/3: over the limit
 *     /help/2: no room
 *     /shop/pay goes to the till
 *     /shop/1 goes to the shelves
 *     /help/1 goes to the desk
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sdb/blocks.h>
#include <sdb/sync.h>

enum { USERS = 2, ROOM = 3 };

struct request {
    const char *path;
    int user;
    uint64_t rank; /* the lowest is the most urgent */
    const char *handler;
};

SDB_CHANNEL(requests, struct request *)

static sdb_shared_trie *routes;
static sdb_limiter *limits[USERS];
static sdb_minmax *room;

static void must(sdb_status status)
{
    if (status == SDB_OK) return;
    fprintf(stderr, "%s: %s\n", sdb_status_name(status), sdb_errmsg());
    exit(1);
}

static sdb_slice slice(const char *text)
{
    return (sdb_slice){text, strlen(text)};
}

/* On another thread. */
static void send_all(void *channel, sdb_status status)
{
    static struct request all[] = {{"/shop/1", 0, 2, NULL},  {"/help/2", 0, 9, NULL},
                                   {"/nowhere", 1, 1, NULL}, {"/shop/3", 0, 1, NULL},
                                   {"/help/1", 1, 5, NULL},  {"/shop/pay", 1, 1, NULL}};
    static char till[] = "till";

    must(status);
    for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
        if (i == 3) must(sdb_shared_trie_set(routes, slice("/shop/pay"), till, NULL));
        (void)requests_put(*(requests *)channel, &all[i], SDB_FOREVER);
    }
    sdb_queue_close(((requests *)channel)->queue);
}

static void let_in(struct request *r)
{
    unsigned visit;

    r->handler = sdb_trie_longest(sdb_shared_trie_enter(routes, &visit), slice(r->path), NULL);
    sdb_shared_trie_leave(routes, visit);
    if (!r->handler)
        printf("%s: no route\n", r->path);
    else if (!sdb_limiter_take(limits[r->user], 1, sdb_clock_ns(), NULL))
        printf("%s: over the limit\n", r->path);
    else
        must(sdb_minmax_put(room, r->rank, r));
    if (sdb_minmax_count(room) <= ROOM) return;
    r = sdb_minmax_take(room, SDB_MINMAX_HIGHEST, NULL);
    printf("%s: no room\n", r->path);
}

int main(void)
{
    const sdb_rate of_all = {SDB_RATE_BUCKET, 100, SDB_SECOND_NS, 0};
    const sdb_rate of_each = {SDB_RATE_LOG, 2, 3600 * SDB_SECOND_NS, 0};
    static char shelves[] = "shelves", desk[] = "desk";
    static requests channel;
    static sdb_task sender = {.run = send_all, .context = &channel};
    sdb_workers *workers;
    sdb_limiter *all;
    struct request *r;

    must(sdb_shared_trie_new(NULL, &routes));
    must(sdb_shared_trie_set(routes, slice("/shop/"), shelves, NULL));
    must(sdb_shared_trie_set(routes, slice("/help/"), desk, NULL));
    must(sdb_limiter_new(NULL, &of_all, 1, &all));
    for (int i = 0; i < USERS; i++) must(sdb_limiter_within(all, &of_each, 1, &limits[i]));
    must(sdb_minmax_new(NULL, &room));
    must(requests_new(2, &channel));
    must(sdb_workers_new(NULL, NULL, &workers));
    must(sdb_workers_give(workers, &sender));

    while (requests_take(channel, &r, SDB_FOREVER)) let_in(r);
    while ((r = sdb_minmax_take(room, SDB_MINMAX_LOWEST, NULL)) != NULL)
        printf("%s goes to the %s\n", r->path, r->handler);

    sdb_workers_free(workers);
    sdb_queue_free(channel.queue);
    sdb_minmax_free(room);
    for (int i = 0; i < USERS; i++) sdb_limiter_free(limits[i]);
    sdb_limiter_free(all);
    sdb_shared_trie_free(routes);
    return 0;
}

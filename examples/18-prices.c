/* SPDX-License-Identifier: Apache-2.0 */
/*
 * 18-prices.c: a list of prices is read without a lock while it is replaced; an epoch frees the old
 * ones once nobody can be looking at them.
 *
 *     cc 18-prices.c $(pkg-config --cflags --libs sdb) -o prices && ./prices
 *
 * Prints
 *
 *     each bill was made by one list: yes
 *     101 lists made, 101 freed
 */
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sdb/lock.h>

enum { BILLS = 10000, WARES = 64 };

struct list {
    sdb_retired retired; /* first: so it has the list's address */
    size_t cents[WARES]; /* all the same */
};

static sdb_epoch *epoch;
static _Atomic(struct list *) current;
static atomic_int made, freed, mixed;

static void must(sdb_status status)
{
    if (status == SDB_OK) return;
    fprintf(stderr, "%s: %s\n", sdb_status_name(status), sdb_errmsg());
    exit(1);
}

static void free_list(sdb_retired *retired)
{
    free(retired);
    freed++;
}

/* A list is never changed once others can see it: a new one takes its place. */
static sdb_status publish(size_t cents)
{
    struct list *list = malloc(sizeof *list), *old;

    if (!list) return SDB_NOMEM;
    list->retired.free = free_list;
    for (int i = 0; i < WARES; i++) list->cents[i] = cents;
    made++;
    old = atomic_exchange(&current, list);
    if (old) sdb_epoch_retire(epoch, &old->retired); /* not free(): somebody may be reading it */
    return SDB_OK;
}

static sdb_status make_bill(void *context, size_t index, unsigned seat)
{
    unsigned visit = sdb_epoch_enter(epoch);
    const struct list *list = atomic_load(&current); /* stays until this thread leaves */
    size_t sum = 0;

    (void)context;
    (void)seat;
    for (int i = 0; i < WARES; i++) sum += list->cents[i];
    if (sum != WARES * list->cents[0]) mixed++;
    sdb_epoch_leave(epoch, visit);
    return index % 100 == 0 ? publish(index) : SDB_OK;
}

int main(void)
{
    sdb_fan fan = SDB_FAN_INIT;
    sdb_workers *workers;

    must(sdb_epoch_new(NULL, &epoch));
    must(sdb_workers_new(NULL, NULL, &workers));
    must(publish(99));
    fan.count = BILLS;
    fan.part = make_bill;
    must(sdb_fan_run(workers, &fan));
    sdb_workers_free(workers);

    sdb_epoch_retire(epoch, &atomic_exchange(&current, NULL)->retired);
    sdb_epoch_free(epoch); /* with what is still retired */
    printf("each bill was made by one list: %s\n", mixed ? "no" : "yes");
    printf("%d lists made, %d freed\n", made, freed);
    return 0;
}

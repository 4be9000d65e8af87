/* SPDX-License-Identifier: Apache-2.0 */
/* clocks_bench.c: the cost of vector clocks and dotted version vectors, by the number of actors. */
#include <sdb/guard.h>
#include <sdb/logical_clock.h>
#include <stdio.h>
#include <stdlib.h>

enum { ROUNDS = 200000 };

struct replicas {
    sdb_vclock sender, receiver;
    sdb_encoded message, versions;
};

static void require(bool condition)
{
    if (condition) return;
    (void)fprintf(stderr, "clocks_bench: wrong result. %s\n", sdb_errmsg());
    exit(EXIT_FAILURE);
}

static sdb_slice bytes_of(sdb_encoded encoded) { return (sdb_slice){encoded.data, encoded.size}; }

static void tick_and_merge(struct replicas *r, uint64_t actor)
{
    require(sdb_vclock_tick(&r->sender, actor) == SDB_OK);
    require(sdb_vclock_merge(&r->receiver, &r->sender) == SDB_OK);
}

static void compare(struct replicas *r, uint64_t actor)
{
    (void)actor;
    require(sdb_vclock_compare(&r->sender, &r->receiver) == SDB_CLOCK_EQUAL);
}

static void encode_and_decode(struct replicas *r, uint64_t actor)
{
    (void)actor;
    require(sdb_vclock_encode(&r->sender, &r->message) == SDB_OK);
    require(sdb_vclock_decode(bytes_of(r->message), &r->receiver) == SDB_OK);
}

static void overwrite(struct replicas *r, uint64_t actor)
{
    sdb_encoded next = {0};
    sdb_dvv_reader reader;

    require(sdb_dvv_read(bytes_of(r->versions), &reader) == SDB_OK && reader.count <= 1);
    require(sdb_dvv_put(bytes_of(r->versions), actor, &reader.context, &(sdb_slice){"value", 5},
                        &next) == SDB_OK);
    sdb_encoded_done(&r->versions);
    r->versions = next;
}

static void measure(void (*operation)(struct replicas *, uint64_t), struct replicas *r,
                    unsigned actors)
{
    const uint64_t start_ns = sdb_clock_ns();

    for (unsigned i = 0; i < ROUNDS; i++) operation(r, 1 + i % actors);
    printf(" %.0f ns |", (double)(sdb_clock_ns() - start_ns) / ROUNDS);
}

int main(void)
{
    puts("| vector clock | tick and merge | compare | encode and decode | dotted read and write |"
         " encoded size |\n|---|--:|--:|--:|--:|--:|");
    for (unsigned actors = 4; actors <= 64; actors *= 4) {
        struct replicas r = {0};

        printf("| %u actors |", actors);
        measure(tick_and_merge, &r, actors);
        measure(compare, &r, actors);
        measure(encode_and_decode, &r, actors);
        measure(overwrite, &r, actors);
        printf(" %zu bytes |\n", r.message.size);
        sdb_encoded_done(&r.message);
        sdb_encoded_done(&r.versions);
    }
    return 0;
}

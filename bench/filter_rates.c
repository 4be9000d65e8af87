/* SPDX-License-Identifier: Apache-2.0 */
/*
 * filter_rates.c: how many keys that are not there pass the filters of runs, beside theory and
 * RocksDB's filters.
 *
 *     filter_rates [FOLDER]    prints a table; FOLDER: for RocksDB's files (/tmp)
 *
 * KEYS keys are put, OTHERS that lie between them are asked for. Of RocksDB one table is asked, as
 * its own statistics count. Theory is that of a filter with as many bits set as is best, wherever
 * they are: 1 / 2^(bits · ln 2).
 */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "engine/base/bytes.h"
#include "engine/base/mem.h"
#include "index/lsm/node_filter.h"

#ifdef HAVE_ROCKSDB
#include <rocksdb/c.h>
#endif

enum { KEYS = 200000, OTHERS = 2000000, FIRST = 10, LAST = 18, STEP = 2 };

/* Every eleventh number is a key, those between them are others. */
enum { GAP = OTHERS / KEYS + 1 };

static uint64_t other(uint64_t n) { return n % KEYS * GAP + 1 + n / KEYS; }

static void key_of(uint64_t number, uint8_t key[8]) { put_u64(key, htobe64(number)); }

static uint64_t hash_of(uint64_t number)
{
    uint8_t key[8];

    key_of(number, key);
    return sdb__filter_hash((struct bytes){key, sizeof key});
}

static void fail(const char *what)
{
    fprintf(stderr, "filter_rates: %s\n", what);
    exit(1);
}

static double rate_of_ours(unsigned bits)
{
    struct live_filter *filter = sdb__live_new(&sdb__mem_default, (size_t)KEYS * bits / 8);
    uint64_t passed = 0;

    if (!filter) fail("out of memory");
    for (uint64_t n = 0; n < KEYS; n++) sdb__live_add(filter, hash_of(n * GAP));
    for (uint64_t n = 0; n < OTHERS; n++) passed += sdb__live_ask(filter, hash_of(other(n)));
    sdb__mem_free(&sdb__mem_default, filter);
    return (double)passed / OTHERS;
}

#ifdef HAVE_ROCKSDB
static void must(char *error)
{
    if (error) fail(error);
}

/* What a statistic has come to. */
static double ticker(rocksdb_options_t *options, const char *name)
{
    char *text = rocksdb_options_statistics_get_string(options);
    const char *line = text ? strstr(text, name) : NULL, *count = line ? strstr(line, ": ") : NULL;
    double value = count ? atof(count + 2) : -1;

    free(text);
    if (value < 0) fail("RocksDB does not count what its filters say");
    return value;
}

/* Fills a table, and asks it. */
static double ask_table(rocksdb_options_t *options, const char *folder)
{
    rocksdb_writeoptions_t *writing = rocksdb_writeoptions_create();
    rocksdb_readoptions_t *reading = rocksdb_readoptions_create();
    char *error = NULL, *value;
    rocksdb_t *db = rocksdb_open(options, folder, &error);
    uint8_t key[8];
    size_t size;

    must(error);
    for (uint64_t n = 0; n < KEYS; n++) {
        key_of(n * GAP, key);
        rocksdb_put(db, writing, (char *)key, sizeof key, "", 0, &error);
        must(error);
    }
    rocksdb_compact_range(db, NULL, 0, NULL, 0);
    for (uint64_t n = 0; n < OTHERS; n++) {
        key_of(other(n), key);
        value = rocksdb_get(db, reading, (char *)key, sizeof key, &size, &error);
        must(error);
        if (value) fail("RocksDB has a key that was not put");
    }
    rocksdb_close(db);
    rocksdb_destroy_db(options, folder, &error);
    must(error);
    rocksdb_readoptions_destroy(reading);
    rocksdb_writeoptions_destroy(writing);
    return 1 - ticker(options, "bloom.filter.useful") / OTHERS;
}

static double rate_of_theirs(const char *parent, rocksdb_filterpolicy_t *policy)
{
    rocksdb_block_based_table_options_t *table = rocksdb_block_based_options_create();
    rocksdb_options_t *options = rocksdb_options_create();
    char folder[4096];
    double rate;

    (void)snprintf(folder, sizeof folder, "%s/filter_rates.%ld", parent, (long)getpid());
    rocksdb_block_based_options_set_filter_policy(table, policy);
    rocksdb_options_set_block_based_table_factory(options, table);
    rocksdb_options_set_create_if_missing(options, 1);
    rocksdb_options_enable_statistics(options);
    rate = ask_table(options, folder);
    rocksdb_block_based_options_destroy(table);
    rocksdb_options_destroy(options);
    return rate;
}
#endif

int main(int argc, char **argv)
{
    const char *folder = argc > 1 ? argv[1] : "/tmp";

    printf("| bits a key | sdb | in theory | RocksDB, Bloom | RocksDB, Ribbon |\n"
           "|--:|--:|--:|--:|--:|\n");
    for (unsigned bits = FIRST; bits <= LAST; bits += STEP) {
        printf("| %u | %.2f %% | %.2f %% |", bits, 100 * rate_of_ours(bits),
               100 * exp2(-(double)bits * log(2)));
#ifdef HAVE_ROCKSDB
        printf(" %.2f %% | %.2f %% |\n",
               100 * rate_of_theirs(folder, rocksdb_filterpolicy_create_bloom_full(bits)),
               100 * rate_of_theirs(folder, rocksdb_filterpolicy_create_ribbon(bits)));
#else
        (void)folder;
        printf(" - | - |\n");
#endif
    }
    return 0;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_bench.c: inserts, finds, scans and updates generated orders in each engine.
 *
 *     doc_bench FOLDER COUNT [MONGODB_PLUGIN]
 *
 * Times are wall-clock, because MongoDB works in another process. No engine syncs a commit. Writes
 * are grouped by 1,000, and their times include a final checkpoint. Every answer is checked.
 */
#include "bench/models/document/doc_bench.h"

#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "engine/base/clock.h"

enum { GROUP = 1000, SCANS = 10, ENGINES = 3, REFERENCE_SIZE = 16, TOTAL_MAX = 1000 };
enum { INSERT, FIND, SCAN, UPDATE, SIZE, MEASURES };

static const char *const countries[SCANS] = {"DE", "FR", "US", "BR", "IN", "JP", "NG", "AU", "MX",
                                             "SE"};

struct orders {
    char **documents;
    unsigned count, matches[SCANS];
    uint64_t bytes;
};

static void require(int condition, const char *engine, const char *what)
{
    if (condition) return;
    (void)fprintf(stderr, "doc_bench: %s: %s\n", engine, what);
    exit(1);
}

static double now_us(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec * 1e6 + (double)t.tv_nsec / 1e3;
}

/* Distinct, and in no order. */
static const char *reference_of(unsigned id, char to[REFERENCE_SIZE])
{
    (void)snprintf(to, REFERENCE_SIZE, "R%08X", id * 2654435761u);
    return to;
}

static unsigned draw(uint64_t *random, unsigned limit)
{
    return (unsigned)random_below(random, limit);
}

static void write_name(FILE *out, uint64_t *random)
{
    (void)fputc('A' + (int)draw(random, 26), out);
    for (unsigned i = 2 + draw(random, 3); i--;) {
        (void)fputc("aeiou"[draw(random, 5)], out);
        (void)fputc("bdklmnrst"[draw(random, 9)], out);
    }
}

static void generate_order(struct orders *o, unsigned id, uint64_t *random)
{
    static const char *const states[] = {"open", "paid", "shipped", "returned"};
    const unsigned country = draw(random, SCANS), total = draw(random, TOTAL_MAX);
    char reference[REFERENCE_SIZE];
    size_t size = 0;
    FILE *out = open_memstream(&o->documents[id], &size);

    require(out != NULL, "generator", "out of memory");
    (void)fprintf(out, "{\"_id\":%u,\"reference\":\"%s\",\"status\":\"%s\","
                  "\"customer\":{\"name\":\"",
                  id, reference_of(id, reference), states[draw(random, 4)]);
    write_name(out, random);
    (void)fputs("\",\"city\":\"", out);
    write_name(out, random);
    (void)fprintf(out, "\",\"country\":\"%s\"},\"items\":[", countries[country]);
    for (unsigned i = 1 + draw(random, 4); i--;) {
        (void)fprintf(out, "{\"sku\":\"P%05u\",", draw(random, 100000));
        (void)fprintf(out, "\"quantity\":%u,", 1 + draw(random, 9));
        (void)fprintf(out, "\"price\":%u.99}%s", draw(random, 200), i ? "," : "]");
    }
    (void)fprintf(out, ",\"total\":%u,\"gift\":%s,\"visits\":0}", total,
                  draw(random, 8) ? "false" : "true");
    require(fclose(out) == 0, "generator", "out of memory");
    o->bytes += size;
    o->matches[country] += total > TOTAL_MAX / 2;
}

static const char *measure(const struct doc_engine *e, const char *folder, const struct orders *o,
                           double out[MEASURES])
{
    const char *version = e->open(folder);
    const unsigned operations = o->count / 2 / GROUP * GROUP;
    uint64_t random = 7;
    double start = now_us();

    for (unsigned i = 0; i < o->count; i += GROUP) e->insert(o->documents + i, i, GROUP);
    out[SIZE] = (double)e->checkpoint() / (double)o->bytes;
    out[INSERT] = (now_us() - start) / o->count;
    start = now_us();
    for (unsigned i = 0; i < operations; i++) {
        const unsigned id = draw(&random, o->count);
        char reference[REFERENCE_SIZE];

        require(e->find(reference_of(id, reference)) == id, e->name, "found the wrong document");
    }
    out[FIND] = (now_us() - start) / operations;
    start = now_us();
    for (unsigned i = 0; i < SCANS; i++)
        require(e->scan(countries[i], TOTAL_MAX / 2) == o->matches[i], e->name, "wrong count");
    out[SCAN] = (now_us() - start) / SCANS / o->count;
    start = now_us();
    for (unsigned i = 0; i < operations; i += GROUP) {
        unsigned ids[GROUP];

        for (unsigned k = 0; k < GROUP; k++) ids[k] = draw(&random, o->count);
        e->add_visit(ids, GROUP);
    }
    (void)e->checkpoint();
    out[UPDATE] = (now_us() - start) / operations;
    require(e->sum_visits() == operations, e->name, "updates were lost");
    e->close();
    return version;
}

static void print_ratio(double peer, double own)
{
    if (peer > 0) printf(" %.2fx |", peer / own);
    else printf(" |");
}

static void print_table(double results[ENGINES][MEASURES])
{
    static const char *const names[MEASURES] = {"insert, µs", "indexed find, µs",
                                                "filter scan, µs per document",
                                                "one-field update, µs", "size on disk / text"};

    puts("\n| | sdb | SQLite | MongoDB | SQLite / sdb | best peer / sdb |");
    puts("|---|--:|--:|--:|--:|--:|");
    for (int m = 0; m < MEASURES; m++) {
        const double sqlite = results[1][m], mongodb = results[2][m];

        printf("| %s |", names[m]);
        for (int e = 0; e < ENGINES; e++)
            if (results[e][m] > 0) printf(" %.*f |", m == SCAN ? 3 : 2, results[e][m]);
            else printf(" skipped |");
        print_ratio(sqlite, results[0][m]);
        print_ratio(mongodb > 0 && (mongodb < sqlite || sqlite <= 0) ? mongodb : sqlite,
                    results[0][m]);
        putchar('\n');
    }
}

int main(int argc, char **argv)
{
    const struct doc_engine *engines[ENGINES] = {&doc_engine_sdb};
    struct orders orders = {.count = argc > 2 ? (unsigned)strtoul(argv[2], NULL, 10) : 0};
    double results[ENGINES][MEASURES] = {{0}};
    uint64_t random = 1;

    orders.count -= orders.count % GROUP;
    require(orders.count >= 2 * GROUP, "usage", "doc_bench FOLDER COUNT [PLUGIN]; COUNT >= 2000");
#ifdef HAVE_SQLITE_FILES
    engines[1] = &doc_engine_sqlite;
#endif
    if (argc > 3) {
        void *plugin = dlopen(argv[3], RTLD_NOW);

        engines[2] = plugin ? dlsym(plugin, "doc_engine_mongodb") : NULL;
        require(engines[2] != NULL, "MongoDB", "cannot load the plug-in");
    }
    orders.documents = (char **)calloc(orders.count, sizeof *orders.documents);
    require(orders.documents != NULL, "generator", "out of memory");
    for (unsigned id = 0; id < orders.count; id++) generate_order(&orders, id, &random);
    printf("%u documents, %.1f MB of JSON, one secondary index", orders.count,
           (double)orders.bytes / 1e6);
    for (int e = 0; e < ENGINES; e++)
        if (engines[e])
            printf("; %s %s", engines[e]->name, measure(engines[e], argv[1], &orders, results[e]));
    putchar('\n');
    print_table(results);
    for (unsigned id = 0; id < orders.count; id++) free(orders.documents[id]);
    free((void *)orders.documents);
    return 0;
}

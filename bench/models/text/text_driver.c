/* SPDX-License-Identifier: Apache-2.0 */
/*
 * text_driver.c: the steps of text.sh, for one engine. It prints `name<TAB>value` lines.
 *
 *     PROGRAM index PATH PASSAGES COPIES    indexes the corpus COPIES times in one transaction
 *     PROGRAM commit PATH PASSAGES          indexes it with one transaction per document
 *     PROGRAM query PATH QUERIES ANSWERS    times each query class, and writes the results
 *
 * A passage is `id, source, title, body` and a query is `class, words`, separated by tabs.
 */
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include "bench/models/text/text_engine.h"

enum { QUERIES_MAX = 4096, PASSES_MIN = 3, PASSES_MAX = 101 };
#define CLASS_SECONDS 0.3 /* the minimum time for the passes of a class */
#define SLOW_SECONDS 2.0  /* after this much, fewer than PASSES_MIN are enough */

static void die(const char *what, const char *detail)
{
    (void)fprintf(stderr, "text_driver: %s: %s\n", what, detail);
    exit(1);
}

static double seconds(clockid_t clock)
{
    struct timespec now;

    if (clock_gettime(clock, &now) != 0) die("clock_gettime", "failed");
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static FILE *open_file(const char *path, const char *mode)
{
    FILE *file = fopen(path, mode);

    if (!file) die("cannot open", path);
    return file;
}

/* Splits a line in place into exactly `count` fields. */
static void split(char *line, char **fields, int count)
{
    line[strcspn(line, "\n")] = 0;
    for (int i = 0; i < count; i++) {
        fields[i] = strsep(&line, "\t");
        if (!fields[i]) die("a line has too few fields", fields[0]);
    }
}

static void index_corpus(const char *path, const char *passages, long copies, bool commit_each)
{
    double cpu = seconds(CLOCK_PROCESS_CPUTIME_ID), wall = seconds(CLOCK_MONOTONIC), longest = 0;
    char *line = NULL, *fields[4];
    size_t capacity = 0, bytes = 0;
    int64_t id = 0;
    struct rusage usage;

    engine_open(path, 1);
    if (!commit_each) engine_begin();
    for (long copy = 0; copy < copies; copy++) {
        FILE *file = open_file(passages, "r");

        while (getline(&line, &capacity, file) > 0) {
            double start = commit_each ? seconds(CLOCK_MONOTONIC) : 0, took;

            split(line, fields, 4);
            bytes += strlen(fields[2]) + strlen(fields[3]);
            if (commit_each) engine_begin();
            engine_add(++id, fields[2], fields[3]);
            if (!commit_each) continue;
            engine_commit();
            took = seconds(CLOCK_MONOTONIC) - start;
            if (took > longest) longest = took;
        }
        (void)fclose(file);
    }
    if (!commit_each) engine_commit();
    engine_close();
    free(line);
    if (getrusage(RUSAGE_SELF, &usage) != 0) die("getrusage", "failed");
    printf("version\t%s\ndocuments\t%" PRId64 "\ntext_bytes\t%zu\n", engine_version(), id, bytes);
    printf("cpu_s\t%.4f\n", seconds(CLOCK_PROCESS_CPUTIME_ID) - cpu);
    printf("wall_s\t%.4f\n", seconds(CLOCK_MONOTONIC) - wall);
    printf("longest_ms\t%.3f\n", longest * 1e3);
    printf("peak_mb\t%.1f\ncache_mb\t%d\n", (double)usage.ru_maxrss / 1024, engine_cache_mb());
}

static void append(struct bench_query *query, const char *text)
{
    size_t used = strlen(query->match), size = strlen(text) + 1;

    if (size > sizeof query->match - used) die("a query is too long", query->match);
    memcpy(query->match + used, text, size);
}

/* The query keeps pointers into `line`. */
static void parse_query(char *line, struct bench_query *query)
{
    static const char *const separators[] = {"\" OR \"", "\" AND \"", " ", " "};
    char *fields[2];

    split(line, fields, 2);
    query->class_name = fields[0];
    query->op = BENCH_OR;
    if (strncmp(fields[0], "AND", 3) == 0) query->op = BENCH_AND;
    if (strcmp(fields[0], "PHRASE") == 0) query->op = BENCH_PHRASE;
    if (strcmp(fields[0], "PREFIX") == 0) query->op = BENCH_PREFIX;
    while (fields[1]) {
        if (query->word_count == BENCH_WORDS_MAX) die("a query has too many words", query->match);
        append(query, query->word_count ? separators[query->op] : "\"");
        query->words[query->word_count] = strsep(&fields[1], " ");
        append(query, query->words[query->word_count++]);
    }
    append(query, query->op == BENCH_PREFIX ? "\"*" : "\"");
}

static int compare_doubles(const void *left, const void *right)
{
    double a = *(const double *)left, b = *(const double *)right;

    return (a > b) - (a < b);
}

/* Microseconds of CPU time per query of a class, in the median pass. */
static double time_class(const struct bench_query *queries, int count, const char *name)
{
    double passes[PASSES_MAX], total = 0;
    struct bench_hit hits[BENCH_TOP];
    int done = 0;

    while (done < PASSES_MAX && total < (done < PASSES_MIN ? SLOW_SECONDS : CLASS_SECONDS)) {
        double start = seconds(CLOCK_THREAD_CPUTIME_ID), took;
        int members = 0;

        for (int i = 0; i < count; i++) {
            if (strcmp(queries[i].class_name, name) != 0) continue;
            (void)engine_top(&queries[i], hits);
            members++;
        }
        took = seconds(CLOCK_THREAD_CPUTIME_ID) - start;
        total += took;
        passes[done++] = took * 1e6 / members;
    }
    qsort(passes, (size_t)done, sizeof *passes, compare_doubles);
    return passes[(done - 1) / 2];
}

static void run_queries(const char *path, const char *source, const char *answers_path)
{
    static struct bench_query queries[QUERIES_MAX];
    static char lines[QUERIES_MAX][512];
    FILE *file = open_file(source, "r"), *answers = open_file(answers_path, "w");
    int count = 0;

    for (; fgets(lines[count], sizeof *lines, file); count++) {
        if (count == QUERIES_MAX - 1) die("too many queries", source);
        parse_query(lines[count], &queries[count]);
    }
    (void)fclose(file);
    engine_open(path, 0);
    for (int i = 0; i < count; i++) { /* this pass also warms the caches */
        struct bench_hit hits[BENCH_TOP];
        int found = engine_top(&queries[i], hits);

        (void)fprintf(answers, "%" PRIu64 "\t", engine_count(&queries[i]));
        for (int k = 0; k < found; k++)
            (void)fprintf(answers, "%" PRId64 ":%.12g ", hits[k].id, hits[k].score);
        (void)fputc('\n', answers);
    }
    if (fclose(answers) != 0) die("cannot write", answers_path);
    for (int i = 0; i < count; i++) {
        const char *name = queries[i].class_name;
        int first = 0;

        while (strcmp(queries[first].class_name, name) != 0) first++;
        if (first == i) printf("%s\t%.2f\n", name, time_class(queries, count, name));
    }
    engine_close();
}

int main(int argc, char **argv)
{
    if (argc == 5 && strcmp(argv[1], "index") == 0)
        index_corpus(argv[2], argv[3], strtol(argv[4], NULL, 10), false);
    else if (argc == 4 && strcmp(argv[1], "commit") == 0)
        index_corpus(argv[2], argv[3], 1, true);
    else if (argc == 5 && strcmp(argv[1], "query") == 0)
        run_queries(argv[2], argv[3], argv[4]);
    else
        die("usage", "index PATH PASSAGES COPIES | commit PATH PASSAGES | query PATH QUERIES OUT");
    return 0;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_bench.c: generates the data of series.sh, and measures sdb on it.
 *
 *     series_bench DIR HOSTS
 *
 * The data has the shape of TSBS's cpu-only case: each host has 10 tags, and reports 10 integers
 * every 10 seconds for a day. Each follows a random walk from 0 to 100 with normal steps. It is
 * written to DIR as cpu.lp and cpu.csv, with the queries in hourly.sql and single.sql. Results are
 * printed as name=value. The answers are checked against sums that the generator keeps.
 */
#include <math.h>
#include <sdb/sdb.h>
#include <sdb/series.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum { TAGS = 10, METRICS = 10, TICKS = 8640, TICKS_PER_HOUR = 360, BATCH_ROWS = 10000 };
enum { HOURLY_RUNS = 20, SINGLE_RUNS = 200, START_SECONDS = 1704067200, TAG_SIZE = 24 };

static const char *const tag_names[TAGS] = {
    "hostname", "region", "datacenter", "rack", "os", "arch", "team", "service", "service_version",
    "service_environment"};
static const unsigned tag_choices[TAGS] = {0, 9, 24, 100, 3, 2, 4, 20, 2, 3};
static const char *const metric_names[METRICS] = {
    "usage_user", "usage_system",  "usage_idle",  "usage_nice",  "usage_iowait",
    "usage_irq",  "usage_softirq", "usage_steal", "usage_guest", "usage_guest_nice"};

static size_t hosts, rows;
static char (*tag_text)[TAGS][TAG_SIZE];
static int64_t *times, *metrics[METRICS], total;

static void must(sdb_status status)
{
    if (status >= SDB_OK) return;
    (void)fprintf(stderr, "series_bench: %s\n", sdb_errmsg());
    exit(1);
}

static void *need(void *pointer)
{
    if (pointer) return pointer;
    perror("series_bench");
    exit(1);
}

static double seconds_on(clockid_t clock)
{
    struct timespec now;

    (void)clock_gettime(clock, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static double wall_start, cpu_start;

static void start_timer(void)
{
    wall_start = seconds_on(CLOCK_MONOTONIC);
    cpu_start = seconds_on(CLOCK_PROCESS_CPUTIME_ID);
}

static void print_timer(const char *name, unsigned runs)
{
    (void)printf("%s=%.6f\n%s_cpu=%.6f\n", name, (seconds_on(CLOCK_MONOTONIC) - wall_start) / runs,
                 name, (seconds_on(CLOCK_PROCESS_CPUTIME_ID) - cpu_start) / runs);
}

/* ---- the data ----------------------------------------------------------------------------- */

static void generate(void)
{
    double *walks = need(calloc(hosts * METRICS, sizeof *walks));

    srand48(1);
    tag_text = need(calloc(hosts, sizeof *tag_text));
    for (size_t h = 0; h < hosts; h++)
        for (int t = 0; t < TAGS; t++)
            (void)snprintf(tag_text[h][t], TAG_SIZE, "%.4s_%zu", tag_names[t],
                           t ? (size_t)lrand48() % tag_choices[t] : h);
    for (size_t i = 0; i < hosts * METRICS; i++) walks[i] = 100 * drand48();
    times = need(calloc(rows, sizeof *times));
    for (int m = 0; m < METRICS; m++) metrics[m] = need(calloc(rows, sizeof *metrics[m]));
    for (size_t row = 0; row < rows; row++) {
        times[row] = (START_SECONDS + 10 * (int64_t)(row / hosts)) * 1000000000;
        for (int m = 0; m < METRICS; m++) {
            double *walk = &walks[row % hosts * METRICS + (size_t)m];
            const double step = sqrt(-2 * log(1 - drand48())) * cos(2 * M_PI * drand48());

            *walk = fmin(100, fmax(0, *walk + step));
            total += metrics[m][row] = (int64_t)*walk;
        }
    }
    free(walks);
}

static const char *time_text(int64_t tick, char text[32])
{
    const time_t seconds = START_SECONDS + 10 * tick;
    struct tm fields;

    (void)strftime(text, 32, "%Y-%m-%d %H:%M:%S", gmtime_r(&seconds, &fields));
    return text;
}

static void write_files(void)
{
    FILE *lines = need(fopen("cpu.lp", "w")), *csv = need(fopen("cpu.csv", "w"));
    char text[32];

    (void)fputs("time", csv);
    for (int i = 0; i < TAGS + METRICS; i++)
        (void)fprintf(csv, ",%s", i < TAGS ? tag_names[i] : metric_names[i - TAGS]);
    for (size_t row = 0; row < rows; row++) {
        (void)fputs("cpu", lines);
        (void)fprintf(csv, "\n%s", time_text((int64_t)(row / hosts), text));
        for (int t = 0; t < TAGS; t++) {
            (void)fprintf(lines, ",%s=%s", tag_names[t], tag_text[row % hosts][t]);
            (void)fprintf(csv, ",%s", tag_text[row % hosts][t]);
        }
        for (int m = 0; m < METRICS; m++) {
            (void)fprintf(lines, "%c%s=%di", m ? ',' : ' ', metric_names[m], (int)metrics[m][row]);
            (void)fprintf(csv, ",%d", (int)metrics[m][row]);
        }
        (void)fprintf(lines, " %lld\n", (long long)times[row]);
    }
    if (fflush(lines) || fflush(csv) || fsync(fileno(lines)) || fsync(fileno(csv))) need(NULL);
    (void)fclose(lines);
    (void)fclose(csv);
}

/* ---- loading ------------------------------------------------------------------------------ */

static sdb_db *db;
static sdb_sql *sql;

static void open_database(const char *path)
{
    must(sdb_open(path, NULL, &db));
    must(sdb_sql_open(db, NULL, &sql));
}

/* The time includes compaction and the last checkpoint. */
static void finish_load(const char *name, const char *path)
{
    struct stat file;

    must(sdb_series_compact(sql, NULL, NULL));
    sdb_sql_close(sql);
    must(sdb_close(db));
    print_timer(name, 1);
    if (stat(path, &file) != 0) need(NULL);
    (void)printf("%s_bytes=%lld\n", name, (long long)file.st_size);
}

static void append_all(const char *name, const char *path, size_t batch_rows)
{
    sdb_slice *tags = need(calloc((batch_rows + hosts) * TAGS, sizeof *tags));
    sdb_series_column columns[1 + TAGS + METRICS];
    const size_t stride = batch_rows + hosts;
    char text[1000] = "CREATE TABLE cpu(time TIMESTAMP", *at = strchr(text, 0);

    for (int i = 0; i < TAGS + METRICS; i++)
        at += snprintf(at, 40, ", %s %s", i < TAGS ? tag_names[i] : metric_names[i - TAGS],
                       i < TAGS ? "TEXT" : "INTEGER");
    (void)snprintf(at, 40, ") ENGINE = SERIES");
    for (size_t i = 0; i < stride * TAGS; i++) {
        const char *tag = tag_text[i % stride % hosts][i / stride];

        tags[i] = (sdb_slice){tag, strlen(tag)};
    }
    start_timer();
    open_database(path);
    must(sdb_sql_exec(sql, text, NULL, NULL));
    for (size_t row = 0; row < rows; row += batch_rows) {
        columns[0] = (sdb_series_column){"time", SDB_SERIES_TIMES, times + row, NULL};
        for (size_t t = 0; t < TAGS; t++)
            columns[1 + t] = (sdb_series_column){tag_names[t], SDB_SERIES_TAGS,
                                                 tags + t * stride + row % hosts, NULL};
        for (int m = 0; m < METRICS; m++)
            columns[1 + TAGS + m] =
                (sdb_series_column){metric_names[m], SDB_SERIES_INTEGERS, metrics[m] + row, NULL};
        must(sdb_series_append(sql, "cpu", columns, 1 + TAGS + METRICS,
                               rows - row < batch_rows ? rows - row : batch_rows));
    }
    finish_load(name, path);
    free(tags);
}

/* ---- queries ------------------------------------------------------------------------------ */

struct query {
    size_t host, first_tick, ticks, bucket_ticks; /* host == hosts: all of them, with avg() */
    char text[800];
};

/* The same text runs in DuckDB. */
static struct query query_of(unsigned run, int is_hourly)
{
    struct query q = {is_hourly ? hosts : (size_t)run * 37 % hosts,
                      (size_t)(is_hourly ? run % 12 : run * 7 % 24) * TICKS_PER_HOUR,
                      (size_t)(is_hourly ? 12 : 1) * TICKS_PER_HOUR, is_hourly ? TICKS_PER_HOUR : 6,
                      ""};
    char *at = q.text, from[32], to[32];

    at += snprintf(at, 100, "SELECT time_bucket('1 %s', time) AS bucket, hostname",
                   is_hourly ? "hour" : "minute");
    for (int m = 0; m < METRICS; m++)
        at += snprintf(at, 40, ", %s(%s)", is_hourly ? "avg" : "max", metric_names[m]);
    at += snprintf(at, 150, " FROM cpu WHERE time >= '%s' AND time < '%s'",
                   time_text((int64_t)q.first_tick, from),
                   time_text((int64_t)(q.first_tick + q.ticks), to));
    if (!is_hourly) at += snprintf(at, 50, " AND hostname = '%s'", tag_text[q.host][0]);
    (void)snprintf(at, 100, " GROUP BY bucket, hostname ORDER BY bucket, hostname;");
    return q;
}

/* The sum of all aggregates in the answer. */
static double expected_sum(const struct query *q)
{
    double sum = 0;

    for (size_t tick = q->first_tick; tick < q->first_tick + q->ticks; tick += q->bucket_ticks)
        for (int m = 0; m < METRICS; m++) {
            int64_t all = 0, max = 0;

            for (size_t i = 0; q->host == hosts && i < q->bucket_ticks * hosts; i++)
                all += metrics[m][tick * hosts + i];
            for (size_t i = 0; q->host < hosts && i < q->bucket_ticks; i++)
                if (metrics[m][(tick + i) * hosts + q->host] > max)
                    max = metrics[m][(tick + i) * hosts + q->host];
            sum += (double)all / (double)q->bucket_ticks + (double)max;
        }
    return sum;
}

static int add_row(void *sum, sdb_stmt *row)
{
    for (unsigned i = 2; i < sdb_stmt_columns(row); i++) *(double *)sum += sdb_stmt_real(row, i);
    return 0;
}

/* Runs all queries once to warm the cache, and then again with the timer. */
static void run_queries(const char *name, int is_hourly)
{
    const unsigned runs = is_hourly ? HOURLY_RUNS : SINGLE_RUNS;
    FILE *script = need(fopen(is_hourly ? "hourly.sql" : "single.sql", "w"));
    static struct query queries[SINGLE_RUNS];
    double expected = 0, sum = 0;

    for (unsigned i = 0; i < runs; i++) {
        queries[i] = query_of(i, is_hourly);
        expected += expected_sum(&queries[i]);
        (void)fprintf(script, "%s\n", queries[i].text);
    }
    (void)fclose(script);
    for (int pass = 0; pass < 2; pass++) {
        sum = 0;
        start_timer();
        for (unsigned i = 0; i < runs; i++) must(sdb_sql_exec(sql, queries[i].text, add_row, &sum));
    }
    print_timer(name, runs);
    (void)printf("%s_sum=%.3f\n", name, expected);
    if (fabs(sum - expected) <= 1e-9 * expected) return;
    (void)fprintf(stderr, "series_bench: %s sums to %f instead of %f\n", name, sum, expected);
    exit(1);
}

static void query_database(const char *path, const char *hourly, const char *single)
{
    open_database(path);
    run_queries(hourly, 1);
    run_queries(single, 0);
    sdb_sql_close(sql);
    must(sdb_close(db));
}

int main(int argc, char **argv)
{
    hosts = argc == 3 ? strtoul(argv[2], NULL, 10) : 0;
    if (hosts == 0 || chdir(argv[1]) != 0) {
        (void)fputs("usage: series_bench DIR HOSTS\n", stderr);
        return 2;
    }
    rows = hosts * TICKS;
    generate();
    write_files();
    (void)printf("points=%zu\ntotal=%lld\n", rows * METRICS, (long long)total);
    append_all("append", "append.sdb", BATCH_ROWS);
    append_all("scrape", "scrape.sdb", hosts);
    start_timer();
    open_database("lines.sdb");
    must(sdb_series_import(sql, "cpu.lp", NULL, NULL, NULL));
    finish_load("lines", "lines.sdb");
    query_database("append.sdb", "hourly", "single");
    query_database("scrape.sdb", "scrape_hourly", "scrape_single");
    query_database("lines.sdb", "lines_hourly", "lines_single");
    return 0;
}

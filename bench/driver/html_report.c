/* SPDX-License-Identifier: Apache-2.0 */
/* html_report.c: a page with inline SVG. It has no script and loads nothing. */
#include "bench/driver/html_report.h"

#include <errno.h>
#include <inttypes.h>
#include <math.h>
#include <sdb/db.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "bench/measure.h"

/* Write errors are checked once, when the file is closed. */
#define PUT(...) ((void)fprintf(file, __VA_ARGS__))

#define REPORT_START                                                                               \
    "<!DOCTYPE html>\n<html lang='en'><meta charset='utf-8'><title>sdb benchmark</title>\n"

/* The plot area, in a picture of 480 by 220 units. */
enum { LEFT = 56, WIDTH = 400, BOTTOM = 180, HEIGHT = 165 };
/* The latency axis ends at the percentile with this many nines. */
enum { NINES = 4, POINTS_PER_NINE = 20 };

struct bench_html_row {
    const char *engine;
    bench_result result;
};

static const char style[] =
    ":root{color-scheme:light dark}"
    "body{font:15px/1.5 system-ui,sans-serif;max-width:1000px;margin:2em auto;padding:0 1em}"
    "pre{white-space:pre-wrap;overflow-wrap:anywhere;background:#8882;padding:.7em}"
    "table{border-collapse:collapse;width:100%;font-variant-numeric:tabular-nums}"
    "td,th{padding:.25em .5em;text-align:right;border-bottom:1px solid #8884;white-space:nowrap}"
    "td:nth-child(-n+2),th:nth-child(-n+2){text-align:left}.scroll{overflow-x:auto}"
    ".bar{width:22%}.bar div{height:.9em;background:#2b7bd6}"
    "h2{font-size:1.15em;margin:1.3em 0 .3em}"
    ".plots{display:flex;flex-wrap:wrap;gap:0 2em}figure{margin:0;flex:1 1 320px;max-width:484px}"
    "text{font-size:12px;fill:currentColor}line{stroke:#8884}"
    "polyline{fill:none;stroke:#2b7bd6;stroke-width:2;stroke-linejoin:round}";

static void put_text(FILE *file, const char *text)
{
    for (; *text; text++) PUT(strchr("<>&\"'", *text) ? "&#%d;" : "%c", *text);
}

static double rate_of(uint64_t operations, uint64_t ns)
{
    return ns ? (double)operations * 1e9 / (double)ns : 0;
}

static double latency_us(const bench_result *result, double percent)
{
    return (double)bench_histogram_percentile(&result->latency, percent) / 1000;
}

/* A step of 1, 2 or 5 times a power of ten that divides `range` into at most five parts. */
static double tick_step(double range)
{
    const double power = pow(10, floor(log10(range / 5))), rest = range / 5 / power;

    return power * (rest <= 1 ? 1 : rest <= 2 ? 2 : rest <= 5 ? 5 : 10);
}

static void begin_plot(FILE *file, const char *title, const char *x_title)
{
    PUT("<figure><figcaption>%s</figcaption><svg viewBox='0 0 480 220' role='img' aria-label='%s'>"
        "<text x='%d' y='215' text-anchor='middle'>%s</text>\n",
        title, title, LEFT + WIDTH / 2, x_title);
}

/* Positions are fractions of the plot area. */
static void put_x_tick(FILE *file, double x, double value)
{
    PUT("<text x='%.1f' y='%d' text-anchor='middle'>%g</text>", LEFT + x * WIDTH, BOTTOM + 17,
        value);
}

static void put_y_tick(FILE *file, double y, double value)
{
    const double at = BOTTOM - y * HEIGHT, unit = value >= 1e6 ? 1e6 : value >= 1e3 ? 1e3 : 1;

    PUT("<line x1='%d' x2='%d' y1='%.1f' y2='%.1f'/>", LEFT, LEFT + WIDTH, at, at);
    PUT("<text x='%d' y='%.1f' text-anchor='end'>%g%s</text>\n", LEFT - 6, at + 4, value / unit,
        value >= 1e6 ? "M" : value >= 1e3 ? "k" : "");
}

static void put_point(FILE *file, double x, double y)
{
    PUT("%.1f,%.1f ", LEFT + x * WIDTH, BOTTOM - y * HEIGHT);
}

static void plot_throughput(FILE *file, const bench_timeline *timeline)
{
    const size_t count = timeline->count;
    const double seconds = fmax(1, (double)timeline->at[count - 1].elapsed_ns) / 1e9;
    double rates[BENCH_SAMPLES_MAX], top = 1, step, x = 0;
    struct bench_sample last = {0};

    for (size_t i = 0; i < count; last = timeline->at[i++]) {
        rates[i] = rate_of(timeline->at[i].operations - last.operations,
                           timeline->at[i].elapsed_ns - last.elapsed_ns);
        top = fmax(top, rates[i]);
    }
    begin_plot(file, "Throughput (operations per second)", "seconds");
    step = tick_step(top);
    top = ceil(top / step) * step;
    for (int i = 0; i <= lround(top / step); i++) put_y_tick(file, i * step / top, i * step);
    step = tick_step(seconds);
    for (int i = 0; i * step <= seconds; i++) put_x_tick(file, i * step / seconds, i * step);
    PUT("<polyline points='");
    for (size_t i = 0; i < count; i++) {
        put_point(file, x, rates[i] / top);
        x = (double)timeline->at[i].elapsed_ns / 1e9 / seconds;
        put_point(file, x, rates[i] / top);
    }
    PUT("'/></svg></figure>\n");
}

/* The percentile at position x of an axis on which 90, 99 and 99.9 are equally far apart. */
static double percent_at(double x)
{
    return 100 - 100 * pow(10, -x * NINES);
}

static double log_latency_at(const bench_result *result, double x)
{
    return log10(fmax(0.001, latency_us(result, percent_at(x))));
}

static void plot_latency(FILE *file, const bench_result *result)
{
    const double low = floor(log_latency_at(result, 0));
    const double decades = floor(log_latency_at(result, 1)) + 1 - low;

    begin_plot(file, "Latency (microseconds, logarithmic)", "percentile");
    for (int i = 0; i <= decades; i++) put_y_tick(file, i / decades, pow(10, low + i));
    for (int i = 0; i <= NINES; i++)
        put_x_tick(file, (double)i / NINES, percent_at((double)i / NINES));
    put_x_tick(file, log10(2) / NINES, 50);
    PUT("<polyline points='");
    for (int i = 0; i <= NINES * POINTS_PER_NINE; i++) {
        const double x = (double)i / (NINES * POINTS_PER_NINE);

        put_point(file, x, (log_latency_at(result, x) - low) / decades);
    }
    PUT("'/></svg></figure>\n");
}

static void put_summary(FILE *file, const bench_html *html)
{
    double top = 1;

    for (size_t i = 0; i < html->count; i++)
        top = fmax(top, rate_of(html->rows[i]->result.operations, html->rows[i]->result.wall_ns));
    PUT("<div class='scroll'><table><tr><th>Workload<th>Engine<th>Operations/s<th>"
        "<th>p50 (&micro;s)<th>p99 (&micro;s)<th>Max (&micro;s)<th>On disk (MiB)\n");
    for (size_t i = 0; i < html->count; i++) {
        const bench_result *result = &html->rows[i]->result;
        const double rate = rate_of(result->operations, result->wall_ns);

        PUT("<tr><td><a href='#r%zu'>%s</a><td>%s<td>%.*f<td class='bar'>"
            "<div style='width:%.1f%%'></div><td>%.2f<td>%.2f<td>%.0f<td>%.1f\n",
            i, result->workload, html->rows[i]->engine, rate < 10 ? 2 : 0, rate, 100 * rate / top,
            latency_us(result, 50), latency_us(result, 99), (double)result->latency.max / 1000,
            (double)result->disk_bytes / 1048576);
    }
    PUT("</table></div>\n");
}

static bool is_report(const char *path)
{
    FILE *file = fopen(path, "r");
    char start[sizeof REPORT_START] = "";

    if (!file) return false;
    start[fread(start, 1, sizeof start - 1, file)] = '\0';
    (void)fclose(file);
    return strcmp(start, REPORT_START) == 0;
}

static void put_head(FILE *file, const char *program, const char *const *arguments)
{
    char machine[256];

    PUT(REPORT_START "<meta name='viewport' content='width=device-width'><style>%s</style>\n"
        "<h1>sdb benchmark</h1><p>sdb %s on ", style, sdb_version());
    bench_measure_machine(NULL, machine, sizeof machine);
    put_text(file, machine);
    PUT("</p><pre>%s", program);
    for (; *arguments; arguments++) {
        PUT(" ");
        put_text(file, *arguments);
    }
    PUT("</pre>\n");
}

bench_answer bench_html_open(bench_html *html, const char *path, const char *program,
                             const char *const *arguments)
{
    struct stat info;

    *html = (bench_html){.program = program, .arguments = arguments};
    html->replaces = stat(path, &info) == 0 && S_ISREG(info.st_mode) && info.st_size > 0;
    if (html->replaces && !is_report(path))
        return bench_fail("%s is not a benchmark report; remove it or change --report", path);
    html->file = fopen(path, "a");
    return html->file ? BENCH_OK : bench_fail("cannot create %s: %s", path, strerror(errno));
}

bench_answer bench_html_add(bench_html *html, const char *engine, const bench_result *result)
{
    struct bench_html_row *row;

    if (html->count == BENCH_HTML_RESULTS_MAX)
        return bench_fail("a report holds at most %d results", BENCH_HTML_RESULTS_MAX);
    row = malloc(sizeof *row);
    if (!row) return bench_fail("out of memory");
    *row = (struct bench_html_row){engine, *result};
    html->rows[html->count++] = row;
    return BENCH_OK;
}

bench_answer bench_html_close(bench_html *html, const char *notes)
{
    FILE *file = html->file;
    bool has_failed;

    if (html->replaces && html->count == 0) {
        (void)fclose(file);
        *html = (bench_html){0};
        return BENCH_OK;
    }
    has_failed = html->replaces && ftruncate(fileno(file), 0) != 0;
    put_head(file, html->program, html->arguments);
    put_summary(file, html);
    if (*notes) {
        PUT("<h2>Notes</h2><pre>");
        put_text(file, notes);
        PUT("</pre>\n");
    }
    for (size_t i = 0; i < html->count; i++) {
        const bench_result *result = &html->rows[i]->result;

        PUT("<h2 id='r%zu'>%s on %s</h2><p>Operations: %" PRIu64 ". Time: %.3f s. Threads: %u. "
            "Batch size: %" PRIu64 ".</p><div class='plots'>\n",
            i, result->workload, html->rows[i]->engine, result->operations,
            (double)result->wall_ns / 1e9, result->threads, result->batch);
        if (result->operations > 1 && result->timeline.count > 0)
            plot_throughput(file, &result->timeline);
        if (result->latency.count > 1) plot_latency(file, result);
        PUT("</div>\n");
        free(html->rows[i]);
    }
    PUT("</html>\n");
    *html = (bench_html){0};
    has_failed |= ferror(file) != 0;
    if (fclose(file) == 0 && !has_failed) return BENCH_OK;
    return bench_fail("cannot write the report: %s", strerror(errno));
}

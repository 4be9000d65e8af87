/* SPDX-License-Identifier: Apache-2.0 */
/* sim_main.c: the `simulator` program, which runs seeds and prints TAP. */
#include <getopt.h>
#include <inttypes.h>
#include <libgen.h>
#include <limits.h>

#include "tests/engine/sim/kernel/calls.h"
#include "tests/engine/sim/kernel/run.h"

static const char usage[] =
    "usage: simulator [OPTION...] [KNOB=VALUE...]\n"
    "  --seed N      the first seed (default 1)\n"
    "  --count N     run so many seeds (default 1, or no limit with --seconds)\n"
    "  --step N      the distance between seeds (default 1)\n"
    "  --seconds N   start no further seed after so long\n"
    "  --keep-going  continue after a failure, and print no call stacks\n"
    "  --shrink N    spend up to N seconds on shrinking a failure (default 0)\n"
    "  --trace       print the events of each run\n"
    "  --mutant NAME enable a deliberate bug of tests/mutants, or several with commas\n"
    "  --reach       print the mutants whose code each run reaches\n"
    "  --knobs       list the knobs that the seeds have used, with their ranges\n"
    "  --no-fork     run one seed in this process, and abort at a failure, for a debugger\n";

struct command {
    struct run_input input;
    uint64_t count, step, seconds, shrink_seconds;
    bool keeps_going, lists_knobs;
};

const struct run_input *run_input;
struct run_result *run_result;

static _Noreturn void run_here(const struct run_input *input)
{
    run_input = input;
    if (input->is_silent && !freopen("/dev/null", "w", stdout)) _exit(2);
    report_catch_crashes();
    choices_start();
    process_start_first();
    scheduler_run();
}

void run_once(const struct run_input *input, struct run_result *out_result)
{
    int status = 0;
    pid_t child;

    memset(run_result, 0, sizeof *run_result);
    (void)fflush(stdout);
    child = fork();
    if (child == 0) run_here(input);
    if (child < 0 || waitpid(child, &status, 0) != child) {
        perror("simulator: cannot start a run");
        exit(2);
    }
    *out_result = *run_result;
    if (out_result->has_bad_knob && !input->is_shrinking) {
        (void)fprintf(stderr, "simulator: %s\n", out_result->failure);
        exit(2);
    }
    if (!out_result->has_passed && !out_result->failure[0])
        (void)snprintf(out_result->failure, FAILURE_BYTES, "the run ended with status %d", status);
}

/* ---- the command line ---- */

static _Noreturn void fail_usage(const char *argument)
{
    (void)fprintf(stderr, "simulator: invalid argument: %s\n%s", argument, usage);
    exit(2);
}

/* `argument` is for the message. */
static uint64_t parse_number(const char *text, uint64_t min, const char *argument)
{
    char *end;
    uint64_t number;

    errno = 0;
    number = strtoull(text, &end, 10);
    if (errno || *end || *text < '0' || *text > '9' || number < min) fail_usage(argument);
    return number;
}

static void parse_knob(char *argument, struct settings *overrides)
{
    char *const equals = strchr(argument, '=');

    if (!equals || equals - argument >= SETTING_NAME_BYTES || overrides->count == SETTINGS_MAX - 1)
        fail_usage(argument);
    const uint64_t value = parse_number(equals + 1, 0, argument);

    *equals = 0;
    settings_add(overrides, argument)->value = (int64_t)value;
}

static void parse_command(int argc, char **argv, struct command *c)
{
    static const struct option options[] = {
        {"seed", 1, NULL, 's'},    {"count", 1, NULL, 'n'},      {"step", 1, NULL, 'd'},
        {"seconds", 1, NULL, 'w'}, {"keep-going", 0, NULL, 'k'}, {"shrink", 1, NULL, 'r'},
        {"trace", 0, NULL, 't'},   {"mutant", 1, NULL, 'm'},     {"no-fork", 0, NULL, 'f'},
        {"knobs", 0, NULL, 'l'},   {"reach", 0, NULL, 'e'},      {"help", 0, NULL, 'h'},
        {0}};

    c->input.seed = c->step = 1;
    for (int option; (option = getopt_long(argc, argv, "", options, NULL)) != -1;) {
        switch (option) {
        case 's': c->input.seed = parse_number(optarg, 0, optarg); break;
        case 'n': c->count = parse_number(optarg, 1, optarg); break;
        case 'd': c->step = parse_number(optarg, 0, optarg); break;
        case 'w': c->seconds = parse_number(optarg, 0, optarg); break;
        case 'r': c->shrink_seconds = parse_number(optarg, 0, optarg); break;
        case 'k': c->keeps_going = c->input.is_silent = true; break;
        case 't': c->input.prints_trace = true; break;
        case 'm': c->input.mutant = optarg; break;
        case 'e': c->input.prints_mutants = true; break;
        case 'l': c->lists_knobs = true; break;
        case 'f': c->input.is_debugged = true; break;
        case 'h': exit(fputs(usage, stdout) < 0);
        default: fail_usage(argv[optind - 1]);
        }
    }
    while (optind < argc) parse_knob(argv[optind++], &c->input.overrides);
    if (!c->count) c->count = c->seconds ? UINT64_MAX : 1;
}

/* ---- output ---- */

static void print_settings(const char *label, const struct settings *settings, bool is_mix)
{
    const char *separator = " ";

    (void)printf("# %s:", label);
    for (const struct setting *s = settings->items; s < settings->items + settings->count; s++) {
        if (is_mix && s->value == s->simplest) continue;
        if (is_mix) (void)printf(" %s=%" PRId64, s->name, s->value);
        else (void)printf("%s%" PRId64 " %s", separator, s->value, s->name);
        separator = ", ";
    }
    (void)printf("\n");
}

static void print_replay(const struct run_input *input)
{
    const struct settings *overrides = &input->overrides;

    (void)printf("# replay: make sim SEED=%" PRIu64, input->seed);
    if (input->mutant) (void)printf(" MUTANT=%s", input->mutant);
    for (unsigned i = 0; i < overrides->count; i++)
        (void)printf("%s%s=%" PRId64, i ? " " : " MIX='", overrides->items[i].name,
                     overrides->items[i].value);
    (void)printf("%s\n", overrides->count ? "'" : "");
}

/* All knobs of the run, so that other seeds vary only the schedule and the random choices. */
static void print_search(const struct run_input *input, const struct settings *knobs)
{
    (void)printf("# search: make sim SEEDS=200");
    if (input->mutant) (void)printf(" MUTANT=%s", input->mutant);
    for (unsigned i = 0; i < knobs->count; i++)
        (void)printf("%s%s=%" PRId64, i ? " " : " MIX='", knobs->items[i].name,
                     knobs->items[i].value);
    (void)printf("%s\n", knobs->count ? "'" : "");
}

static unsigned count_active(const struct settings *knobs)
{
    unsigned count = 0;

    for (unsigned i = 0; i < knobs->count; i++)
        count += knobs->items[i].value != knobs->items[i].simplest;
    return count;
}

static void report_failure(const struct command *c, struct run_result *result)
{
    static struct run_input smaller;
    const unsigned active = count_active(&result->knobs);

    (void)printf("not ok - seed %" PRIu64 ": %s\n", c->input.seed, result->failure);
    if (c->keeps_going) return;
    print_settings("mix", &result->knobs, true);
    print_replay(&c->input);
    if (c->shrink_seconds) {
        smaller = c->input;
        shrink(&smaller, result, (unsigned)c->shrink_seconds);
        (void)printf("# shrunk from %u to %u active knobs, with %" PRIu64 " thread switches: %s\n",
                     active, count_active(&result->knobs), result->switches, result->failure);
        print_settings("mix", &result->knobs, true);
        print_replay(&smaller);
    }
    print_search(&c->input, &result->knobs);
}

/* A knob that no run asks for may be misspelled. But a replay also names some that it turns off. */
static void warn_of_unused_knobs(const struct settings *overrides, const struct settings *used)
{
    (void)fflush(stdout);
    for (const struct setting *s = overrides->items; s < overrides->items + overrides->count; s++)
        if (strcmp(s->name, "schedule") != 0 && !settings_find(used, s->name))
            (void)fprintf(stderr, "simulator: warning: no run has used the knob %s\n", s->name);
}

static void print_knobs(const struct settings *knobs)
{
    for (const struct setting *s = knobs->items; s < knobs->items + knobs->count; s++)
        (void)printf("# knob %s: %" PRId64 " to %" PRId64 "\n", s->name, s->min, s->max);
}

static int run_seeds(struct command *c)
{
    static struct run_result result;
    static struct settings totals, used_knobs;
    const time_t start = time(NULL);
    uint64_t done = 0, failed = 0;

    while (done < c->count && (!failed || c->keeps_going) &&
           (!c->seconds || (uint64_t)(time(NULL) - start) < c->seconds)) {
        run_once(&c->input, &result);
        for (unsigned i = 0; i < result.counters.count; i++)
            settings_add(&totals, result.counters.items[i].name)->value +=
                result.counters.items[i].value;
        for (unsigned i = 0; i < result.knobs.count; i++)
            *settings_add(&used_knobs, result.knobs.items[i].name) = result.knobs.items[i];
        failed += !result.has_passed;
        if (!result.has_passed) report_failure(c, &result);
        else (void)printf("ok - seed %" PRIu64 ": trace %016" PRIx64 ", %" PRIu64
                          " switches, %.1f s simulated\n", c->input.seed, result.trace_hash,
                          result.switches, (double)result.simulated_ns / 1e9);
        if (c->count == 1 && !failed) print_settings("mix", &result.knobs, true);
        c->input.seed += c->step;
        done++;
    }
    if (c->lists_knobs) print_knobs(&used_knobs);
    print_settings("events", &totals, false);
    warn_of_unused_knobs(&c->input.overrides, &used_knobs);
    (void)printf("# %" PRIu64 " seeds in %ld s, %" PRIu64 " failed\n", done,
                 (long)(time(NULL) - start), failed);
    return failed != 0;
}

int main(int argc, char **argv)
{
    static struct command command;
    char path[PATH_MAX] = "";
    struct rlimit files;

    parse_command(argc, argv, &command);
    run_result = mmap(NULL, sizeof *run_result, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS,
                      -1, 0);
    if (run_result == MAP_FAILED || readlink("/proc/self/exe", path, sizeof path - 1) < 0) {
        perror("simulator");
        return 2;
    }
    if (sysconf(_SC_PAGESIZE) != PAGE_BYTES) {
        (void)fprintf(stderr, "simulator: it needs a system with pages of %d bytes\n", PAGE_BYTES);
        return 2;
    }
    /* Each simulated file has a real descriptor. */
    if (getrlimit(RLIMIT_NOFILE, &files) == 0)
        (void)setrlimit(RLIMIT_NOFILE, &(struct rlimit){files.rlim_max, files.rlim_max});
    programs_load(dirname(path));
    if (command.input.is_debugged) run_here(&command.input);
    return run_seeds(&command);
}

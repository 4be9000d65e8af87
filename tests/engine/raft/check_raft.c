/* SPDX-License-Identifier: Apache-2.0 */
/*
 * check_raft.c: runs one data-driven test of etcd-io/raft against the Raft core.
 *
 *     check_raft FILE    exit status 0: equal; 1: different; 77: it cannot be compared
 *
 * A file is a series of commands, each followed by "----" and its expected output. Roles, terms,
 * votes, entries, commit indexes, configurations, replication progress and the messages between
 * nodes are compared line by line and in order. Log text, the wording of errors, the bar charts of
 * the quorum tests, and messages that a node sends to itself or its storage are not compared.
 */
#include <stdlib.h>

#include "tests/engine/raft/memory_log.h"
#include "tests/engine/raft/trace.h"

enum { EXIT_SKIP = 77, MAX_LINE = 1024 };

bool trace_run_quorum(struct directive *directive)
{
    static const char *const results[] = {"VotePending", "VoteWon", "VoteLost"};
    bool is_vote = directive_is(directive, "vote");
    uint64_t ids[2 * TRACE_MAX_ITEMS], given[TRACE_MAX_ITEMS] = {0}, values[TRACE_MAX_ITEMS] = {0};
    enum raft_vote votes[TRACE_MAX_ITEMS] = {0};
    bool is_set[TRACE_MAX_ITEMS] = {0};
    sdb_raft_config config = {0};
    size_t count, used = 0;

    if (!is_vote && !directive_is(directive, "committed")) return false;
    trace_add_members(directive, "cfg", SDB_RAFT_VOTER, &config);
    trace_add_members(directive, "cfgj", SDB_RAFT_OUTGOING, &config);
    count = directive_list(directive, "cfg", ids);
    count += directive_list(directive, "cfgj", ids + count);
    directive_list(directive, is_vote ? "votes" : "idx", given);
    for (size_t i = 0; i < count; i++) { /* values are in the order of an id's first mention */
        size_t at = sdb__raft_config_find(&config, ids[i]);

        if (is_set[at]) continue;
        is_set[at] = true;
        values[at] = given[used++];
        if (is_vote) votes[at] = (enum raft_vote)values[at];
    }
    if (is_vote) put_fmt(directive->out, "%s\n", results[sdb__raft_quorum_vote(&config, votes)]);
    else if (sdb__raft_quorum_value(&config, values) == UINT64_MAX)
        put_fmt(directive->out, "<empty majority quorum>∞\n");
    else put_fmt(directive->out, "%" PRIu64 "\n", sdb__raft_quorum_value(&config, values));
    return true;
}

/* The trace counts each command as one log entry, which shows in the progress of new members. */
bool trace_run_confchange(struct directive *directive)
{
    static sdb_raft *raft;
    static uint64_t last_index;
    sdb_raft_options options = {.size = sizeof options, .id = 999, .read_entry = memory_log_read};
    sdb_raft_member changes[TRACE_MAX_ITEMS];
    size_t count = directive_changes(directive, changes);
    sdb_raft_config config;
    sdb_status status;

    if (!raft && sdb_raft_new(&options, 0, &raft) != SDB_OK) abort();
    if (directive_is(directive, "simple"))
        status = sdb__raft_config_simple(&raft->config, changes, count, &config);
    else if (directive_is(directive, "enter-joint"))
        status = sdb__raft_config_enter_joint(
            &raft->config, changes, count, directive_has(directive, "autoleave", "true"), &config);
    else if (directive_is(directive, "leave-joint"))
        status = sdb__raft_config_leave_joint(&raft->config, &config);
    else return false;
    raft->log.last = last_index++;
    if (status != SDB_OK) {
        put_fmt(directive->out, "%s\n", sdb_errmsg());
        return true;
    }
    sdb__raft_set_config(raft, &config);
    trace_print_config(directive->out, &raft->config);
    trace_print_progress(directive->out, raft);
    return true;
}

static bool starts_with(const char *text, const char *prefix)
{
    return !strncmp(text, prefix, strlen(prefix));
}

static bool is_local_message(const char *line)
{
    char *end;
    uint64_t from = strtoull(line, &end, 10);

    if (strstr(line, "Thread")) return true;
    return starts_with(end, "->") && strtoull(end + 2, NULL, 10) == from;
}

/* Returns the comparable form of a line, or NULL. */
static const char *normalize(char *line)
{
    static const char *const ignored[] = {"INFO ",       "DEBUG ",     "WARN ", "ERROR ",
                                          "raft: ",      "Messages:",  "]",     "idx",
                                          "Processing:", "Responses:", "ok"};
    static const char *const errors[][2] = {
        {"removed all voters", "no voter would remain"},
        {"config is already joint", "the configuration is already joint"},
        {"more than one voter", "changing more than one voter needs a joint configuration"}};
    char *version = strstr(line, "ConfChangeV2");

    line += strspn(line, " ");
    if (strstr(line, " switched to configuration ")) return line;
    if (!*line || is_local_message(line) || strstr(line, "(id=")) return NULL;
    if (*line == '>' && !strstr(line, "handling Ready")) return NULL;
    for (size_t i = 0; i < sizeof ignored / sizeof *ignored; i++)
        if (starts_with(line, ignored[i])) return NULL;
    for (size_t i = 0; i < sizeof errors / sizeof *errors; i++)
        if (starts_with(line, errors[i][0])) return errors[i][1];
    if (version) memmove(version + 10, version + 12, strlen(version + 12) + 1);
    return line;
}

/* Returns false at the end of the file, and then the line is empty. */
static bool read_line(FILE *file, char line[MAX_LINE])
{
    bool found = fgets(line, MAX_LINE, file);

    line[found ? strcspn(line, "\n") : 0] = 0;
    return found;
}

/* Reads the expected output, which ends at an empty line. Returns the lines compared, or -1. */
static int compare(FILE *file, char *output, const char *command)
{
    char line[MAX_LINE];

    for (int count = 0;; count++) {
        const char *expected = NULL, *actual = NULL;

        while (!expected && read_line(file, line) && *line) expected = normalize(line);
        while (!actual && output) actual = normalize(strsep(&output, "\n"));
        if (!expected && !actual) return count;
        if (expected && actual && !strcmp(expected, actual)) continue;
        printf("%s\nexpected: %s\n  actual: %s\n", command, expected ? expected : "(nothing)",
               actual ? actual : "(nothing)");
        return -1;
    }
}

static int run_file(FILE *file)
{
    char command[MAX_LINE], input[MAX_LINE], rule[MAX_LINE];
    int commands = 0, lines = 0;

    while (read_line(file, command)) {
        struct directive directive = {.line = command, .input = input};
        char *output;
        size_t size;
        int count;

        if (!*command || *command == '#') continue;
        read_line(file, input);
        if (!strcmp(input, "----")) *input = 0;
        else read_line(file, rule);
        directive.out = open_memstream(&output, &size);
        if (!directive.out) abort();
        if (!trace_run_quorum(&directive) && !trace_run_confchange(&directive) &&
            !trace_run_interaction(&directive))
            put_fmt(directive.out, "unknown command\n");
        if (fclose(directive.out)) abort();
        if (directive.is_silent) *output = 0;
        count = directive.unsupported ? 0 : compare(file, output, command);
        free(output);
        if (directive.unsupported) {
            printf("%s\n", directive.unsupported);
            return EXIT_SKIP;
        }
        if (count < 0) return EXIT_FAILURE;
        commands++;
        lines += count;
    }
    printf("%d commands, %d lines compared\n", commands, lines);
    return lines ? EXIT_SUCCESS : EXIT_FAILURE;
}

int main(int argc, char **argv)
{
    FILE *file = argc == 2 ? fopen(argv[1], "r") : NULL;
    int status;

    if (!file) {
        printf("usage: check_raft FILE\n");
        return 2;
    }
    status = run_file(file);
    (void)fclose(file);
    return status;
}

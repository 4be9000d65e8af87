/* SPDX-License-Identifier: Apache-2.0 */
/* trace.h: what the parts of check_raft share. A trace is a data-driven test of etcd-io/raft. */
#ifndef SDB_TESTS_ENGINE_RAFT_TRACE_H
#define SDB_TESTS_ENGINE_RAFT_TRACE_H

#include <stdio.h>

#include "engine/cluster/raft/raft_core.h"

enum { TRACE_MAX_ITEMS = SDB_RAFT_MAX_MEMBERS };

/* One command of a trace. Handlers print their result to `out`, in the trace's notation. */
struct directive {
    const char *line;  /* the command and its arguments */
    const char *input; /* the line between it and "----", or "" */
    FILE *out;
    const char *unsupported; /* set by a handler: why the trace cannot be compared */
    bool is_silent;          /* set by a handler: the trace records no result for it */
};

bool directive_is(const struct directive *directive, const char *command);
/* The text after "KEY=", or NULL. */
const char *directive_option(const struct directive *directive, const char *key);
bool directive_has(const struct directive *directive, const char *key, const char *value);
uint64_t directive_number(const struct directive *directive, const char *key);
/* The items of KEY=(A,B) or KEY=A: numbers, "_" as 0, "y" and "n" as votes. Returns the count. */
size_t directive_list(const struct directive *directive, const char *key, uint64_t *out_items);
/* The numbers that follow the command. */
size_t directive_ids(const struct directive *directive, uint64_t *out_ids);
/* Parses the input, such as "v1 l2 r3". Returns the count. */
size_t directive_changes(const struct directive *directive, sdb_raft_member *out_changes);

/* Adds `role` to the members listed under `key`, keeping ids in order. */
void trace_add_members(const struct directive *directive, const char *key, unsigned role,
                       sdb_raft_config *config);
/* fprintf that aborts on an error. */
void put_fmt(FILE *out, const char *format, ...) __attribute__((format(printf, 2, 3)));
void trace_print_config(FILE *out, const sdb_raft_config *config);
void trace_print_progress(FILE *out, const sdb_raft *raft);
void trace_print_entry(FILE *out, const sdb_raft_entry *entry);
void trace_print_snapshot(FILE *out, const sdb_raft_snapshot *snapshot);
void trace_print_message(FILE *out, const sdb_raft_message *message);

/* Each returns false for a command of another kind. They keep state until the process ends. */
bool trace_run_quorum(struct directive *directive);
bool trace_run_confchange(struct directive *directive);
bool trace_run_interaction(struct directive *directive);

#endif

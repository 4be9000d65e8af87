/* SPDX-License-Identifier: Apache-2.0 */
/*
 * crdt_model.h: the specification of each CRDT, as a function of a history of updates and of which
 * of them each update had observed. It shares no code or representation with the library.
 */
#ifndef SDB_TESTS_SERVICES_REPLICATION_CRDT_CRDT_MODEL_H
#define SDB_TESTS_SERVICES_REPLICATION_CRDT_CRDT_MODEL_H

#include "tests/services/replication/crdt/crdt_tests.h"

enum { EVENTS = 48, INSERT_MAX = 3, ELEMENTS = 3 };

/* A set of events has one bit for each. */
struct event {
    uint64_t actor, observed;
    sdb_crdt_type type; /* of the target */
    size_t depth;       /* of its path; all maps and all fields have one name */
    sdb_crdt_action action;
    char element;   /* 'a' and up */
    int64_t number; /* an amount or a timestamp */
    size_t position, deleted, inserted;
};

struct model_char {
    int event, parent; /* parent -1: the start */
    uint64_t lamport, deleted_by;
};

struct model {
    struct event events[EVENTS];
    int count, char_count;
    struct model_char chars[EVENTS * INSERT_MAX];
};

/* Returns false, and records nothing, if the update must be refused. */
bool model_add(struct model *model, struct event event);
/* The value after the events of `known`, in the form of read_value. */
void model_value(const struct model *model, uint64_t known, sdb_crdt_type type, size_t depth,
                 char out[VALUE_TEXT_MAX]);
/* Appends the UTF-8 of the model's character number `index`. */
void model_append_char(char *text, int index);

#endif

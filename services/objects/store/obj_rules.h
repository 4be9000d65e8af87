/* SPDX-License-Identifier: Apache-2.0 */
/* obj_rules.h: parses lifecycle rules, and decides what they ask for. It does no I/O. */
#ifndef SDB_SERVICES_OBJECTS_STORE_OBJ_RULES_H
#define SDB_SERVICES_OBJECTS_STORE_OBJ_RULES_H

#include "services/objects/store/obj_store.h"

struct obj_rule;

/* Due after an age or at a time, whichever comes first. UINT64_MAX means never. */
struct obj_deadline {
    uint64_t after_ms, at_ms;
};

struct obj_transition {
    struct obj_deadline deadline;
    sdb_storage_class storage; /* 0 changes only the label */
    const char *label;
    const struct obj_transition *next;
};

/* A version or an upload, with what the rules need to know about its history. */
struct obj_candidate {
    const sdb_object *entry;
    bool is_upload;
    uint64_t since_ms;         /* when it was written or, if it is noncurrent, superseded */
    uint64_t newer_noncurrent; /* versions of its key */
};

struct obj_verdict {
    bool is_expired; /* a latest delete marker expires only if no other version is left */
    const struct obj_transition *transition;
};

/* Returns a list of the enabled rules, in the arena. */
sdb_status sdb__obj_parse_rules(struct arena *arena, sdb_slice json,
                                const struct obj_rule **out_rules);
struct obj_verdict sdb__obj_evaluate(const struct obj_rule *rules,
                                     const struct obj_candidate *candidate, uint64_t now_ms);

#endif

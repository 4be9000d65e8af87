/* SPDX-License-Identifier: Apache-2.0 */
/*
 * regex_nfa.h: matches the regular subset of PCRE2's syntax in time linear in the subject.
 *
 * The subset has characters, classes, groups, alternatives, greedy and lazy repeats, anchors, word
 * boundaries and the options i, m and s. It lacks back-references, lookarounds, atomic groups,
 * verbs, and unbounded repeats of what can be empty. The match and its groups are those that PCRE2
 * finds. Only regex.c and its tests use this, in builds with PCRE2.
 */
#ifndef SDB_ENGINE_TEXT_REGEX_NFA_H
#define SDB_ENGINE_TEXT_REGEX_NFA_H

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>
#include <stdbool.h>
#include <sdb/kv.h>

#include "engine/base/work_meter.h"

enum {
    NFA_STATES_MAX = 4096,   /* once counted repeats are expanded */
    NFA_SLOTS_MAX = 1 << 18, /* states times group boundaries */
    NFA_CACHED_CHARS = 256   /* for each atom: ASCII, and as many others */
};

enum nfa_op {
    NFA_ATOM,  /* consumes a character that atom `arg` matches */
    NFA_SPLIT, /* continues at distance `arg` and, with lower priority, at distance `other` */
    NFA_JUMP,  /* continues at distance `arg` */
    NFA_SAVE,  /* stores the position in slot `arg` */
    NFA_START, NFA_LINE_START, NFA_END, NFA_LINE_END, NFA_END_OR_LAST_NEWLINE,
    NFA_BOUNDARY, NFA_NOT_BOUNDARY,
    NFA_MATCH
};

struct nfa_state {
    enum nfa_op op;
    int arg, other;
};

/* A piece of the pattern that matches one character. PCRE2 decides which characters those are. */
struct nfa_atom {
    sdb_slice text;
    uint32_t options;
    pcre2_code *code;                 /* NULL until the first test */
    uint32_t cache[NFA_CACHED_CHARS]; /* (code point + 1) * 2 + whether it matches */
};

struct regex_nfa {
    const sdb_allocator *allocator;
    pcre2_general_context *general;
    pcre2_match_data *atom_match;
    struct nfa_state *states;
    struct nfa_atom *atoms;
    unsigned state_count, atom_count, slot_count;
    bool is_anchored;
    bool knows_starts, can_start[128]; /* the ASCII characters with which a match may begin */
};

/*
 * `code` is the compiled `pattern`. The pattern and `general` must outlive the result, which is
 * NULL if the pattern is outside the subset or beyond the limits above.
 */
SDB_MUST_USE sdb_status sdb__nfa_new(const sdb_allocator *a, pcre2_general_context *general,
                                     sdb_slice pattern, const pcre2_code *code,
                                     struct regex_nfa **out_nfa);
/* NULL is allowed. */
void sdb__nfa_free(struct regex_nfa *nfa);

/* Searches valid UTF-8 from `start`. A match fills `out_slots` as PCRE2 fills its output vector. */
SDB_MUST_USE sdb_status sdb__nfa_search(struct regex_nfa *nfa, sdb_slice subject, size_t start,
                                        struct work_meter *meter, size_t *out_slots,
                                        bool *out_found);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * regex_nfa.c: a Pike VM, which advances all paths through the NFA by one character at a time.
 *
 * A thread is a state and the group boundaries of the path that led to it. Threads are listed in
 * the order in which backtracking would try them, and only the first to reach a state at a position
 * is kept. So a character costs at most one visit of each state, and the result is PCRE2's.
 */
#ifdef HAVE_PCRE2
#include "engine/text/regex_nfa.h"

#include <assert.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/mem.h"
#include "engine/base/status.h"
#include "engine/text/utf8.h"

enum { WORK_PER_STATE = 4 };

/* Each thread is its state, followed by its slots. */
struct thread_list {
    size_t *first, *end;
};

/* A branch that is still to be followed or, if `state` is negative, a slot to be restored. */
struct pending_branch {
    int state, slot;
    size_t value;
};

struct nfa_search {
    struct regex_nfa *nfa;
    const uint8_t *text; /* NULL: every anchor holds */
    size_t size;
    size_t *visited; /* for each state, 1 + the last position at which it was reached */
    size_t *unset_slots;
    struct pending_branch *stack;
    struct thread_list current, next;
    size_t visits;
};

static sdb_status ask_pcre2(struct regex_nfa *nfa, struct nfa_atom *atom, uint32_t c, bool *out)
{
    uint8_t text[4];
    int result;

    if (!atom->code) {
        pcre2_compile_context *context = pcre2_compile_context_create(nfa->general);
        size_t offset;

        if (!context) return SDB_NOMEM;
        atom->code = pcre2_compile(atom->text.data, atom->text.size,
                                   atom->options | PCRE2_UTF | PCRE2_ANCHORED, &result, &offset,
                                   context);
        pcre2_compile_context_free(context);
        assert(atom->code || result == PCRE2_ERROR_HEAP_FAILED); /* it compiled in the pattern */
        if (!atom->code) return SDB_NOMEM;
    }
    result = pcre2_match(atom->code, text, utf8_put(text, c), 0, PCRE2_NO_UTF_CHECK,
                         nfa->atom_match, NULL);
    *out = result >= 0;
    return *out || result == PCRE2_ERROR_NOMATCH ? SDB_OK : SDB_NOMEM;
}

static inline sdb_status test_atom(struct regex_nfa *nfa, int index, uint32_t c, bool *out)
{
    struct nfa_atom *atom = &nfa->atoms[index];
    uint32_t *cached = &atom->cache[c < 0x80 ? c : 0x80 + c % (NFA_CACHED_CHARS - 0x80)];

    if (*cached / 2 != c + 1) {
        TRY(ask_pcre2(nfa, atom, c, out));
        *cached = (c + 1) * 2 + *out;
    }
    *out = *cached & 1;
    return SDB_OK;
}

static bool is_word_at(const struct nfa_search *s, size_t at)
{
    return at < s->size && (ascii_is_alnum(s->text[at]) || s->text[at] == '_');
}

static bool anchor_holds(const struct nfa_search *s, enum nfa_op op, size_t at)
{
    if (!s->text) return true;
    if (op == NFA_START) return !at;
    if (op == NFA_LINE_START) return !at || (at < s->size && s->text[at - 1] == '\n');
    if (op == NFA_END) return at == s->size;
    if (op == NFA_LINE_END) return at == s->size || s->text[at] == '\n';
    if (op == NFA_END_OR_LAST_NEWLINE)
        return at == s->size || (at + 1 == s->size && s->text[at] == '\n');
    assert(op == NFA_BOUNDARY || op == NFA_NOT_BOUNDARY);
    return ((at && is_word_at(s, at - 1)) != is_word_at(s, at)) == (op == NFA_BOUNDARY);
}

/* Adds the threads that `state` leads to at position `at`. The slots are changed and restored. */
static void add_threads(struct nfa_search *s, struct thread_list *list, int state, size_t at,
                        size_t *slots)
{
    const unsigned slot_count = s->nfa->slot_count;
    struct pending_branch *top = s->stack;

    for (;;) {
        if (s->visited[state] != at + 1) {
            const struct nfa_state *n = &s->nfa->states[state];

            s->visited[state] = at + 1;
            s->visits++;
            if (n->op == NFA_ATOM || n->op == NFA_MATCH) {
                *list->end = (size_t)state;
                memcpy(list->end + 1, slots, slot_count * sizeof *slots);
                list->end += 1 + slot_count;
            } else if (n->op == NFA_SPLIT || n->op == NFA_JUMP) {
                if (n->op == NFA_SPLIT) (top++)->state = state + n->other;
                state += n->arg;
                continue;
            } else if (n->op == NFA_SAVE) {
                *top++ = (struct pending_branch){-1, n->arg, slots[n->arg]};
                slots[n->arg] = at;
                state++;
                continue;
            } else if (anchor_holds(s, n->op, at)) {
                state++;
                continue;
            }
        }
        for (; top > s->stack && top[-1].state < 0; top--) slots[top[-1].slot] = top[-1].value;
        if (top == s->stack) return;
        state = (--top)->state;
    }
}

/* Fills nfa->can_start. The search has no text yet. */
static sdb_status find_starts(struct nfa_search *s, struct work_meter *meter)
{
    struct regex_nfa *nfa = s->nfa;

    add_threads(s, &s->current, 0, 0, s->unset_slots);
    for (size_t *t = s->current.first; t < s->current.end; t += 1 + nfa->slot_count) {
        const struct nfa_state *n = &nfa->states[*t];

        for (uint32_t c = 0; c < sizeof nfa->can_start; c++) {
            if (n->op == NFA_MATCH) nfa->can_start[c] = true;
            if (!nfa->can_start[c]) TRY(test_atom(nfa, n->arg, c, &nfa->can_start[c]));
        }
        TRY(work_spend(meter, WORK_PER_POLL / 16));
    }
    s->current.end = s->current.first;
    memset(s->visited, 0, nfa->state_count * sizeof *s->visited);
    nfa->knows_starts = true;
    return SDB_OK;
}

/* Moves the threads over the character `c` of `length` bytes; 0 bytes is the subject's end. */
static sdb_status advance(struct nfa_search *s, size_t at, uint32_t c, size_t length,
                          size_t *out_slots, bool *out_found)
{
    const unsigned slot_count = s->nfa->slot_count;
    const struct thread_list current = s->current;

    for (size_t *t = current.first; t < current.end; t += 1 + slot_count) {
        const struct nfa_state *n = &s->nfa->states[*t];
        bool matches = false;

        if (n->op == NFA_MATCH) { /* it beats the later threads, but not the earlier ones */
            memcpy(out_slots, t + 1, slot_count * sizeof *t);
            *out_found = true;
            break;
        }
        if (length) TRY(test_atom(s->nfa, n->arg, c, &matches));
        if (matches) add_threads(s, &s->next, (int)*t + 1, at + length, t + 1);
    }
    s->current = s->next;
    s->next = (struct thread_list){current.first, current.first};
    return SDB_OK;
}

static sdb_status run_threads(struct nfa_search *s, size_t start, struct work_meter *meter,
                              size_t *out_slots, bool *out_found)
{
    const struct regex_nfa *nfa = s->nfa;

    for (size_t at = start, length = 1; length; at += length) {
        const bool may_begin = !*out_found && (at == start || !nfa->is_anchored);
        uint32_t c = 0;

        if (s->current.end == s->current.first) {
            if (!may_begin) break;
            while (!nfa->is_anchored && at < s->size && s->text[at] < 0x80 &&
                   !nfa->can_start[s->text[at]])
                at++;
        }
        if (may_begin) add_threads(s, &s->current, 0, at, s->unset_slots);
        length = utf8_decode(s->text + at, s->size - at, &c);
        assert(length || at == s->size);
        TRY(advance(s, at, c, length, out_slots, out_found));
        TRY(work_spend(meter, s->visits * WORK_PER_STATE));
        s->visits = 0;
    }
    return SDB_OK;
}

sdb_status sdb__nfa_search(struct regex_nfa *nfa, sdb_slice subject, size_t start,
                           struct work_meter *meter, size_t *out_slots, bool *out_found)
{
    const size_t states = nfa->state_count, list_size = states * (1 + (size_t)nfa->slot_count);
    size_t *words = sdb__mem_zalloc(nfa->allocator, states + nfa->slot_count + 2 * list_size,
                                    sizeof *words);
    struct nfa_search s = {.nfa = nfa, .visited = words,
                           .stack = sdb__mem_alloc(nfa->allocator, states * sizeof *s.stack)};
    sdb_status status = words && s.stack ? SDB_OK : SDB_NOMEM;

    *out_found = false;
    if (status == SDB_OK) {
        s.unset_slots = words + states;
        s.current.first = s.current.end = s.unset_slots + nfa->slot_count;
        s.next.first = s.next.end = s.current.first + list_size;
        for (unsigned i = 0; i < nfa->slot_count; i++) s.unset_slots[i] = PCRE2_UNSET;
        if (!nfa->knows_starts && !nfa->is_anchored) status = find_starts(&s, meter);
    }
    s.text = subject.size ? subject.data : (const void *)"";
    s.size = subject.size;
    if (status == SDB_OK) status = run_threads(&s, start, meter, out_slots, out_found);
    sdb__mem_free(nfa->allocator, s.stack);
    sdb__mem_free(nfa->allocator, words);
    return status;
}

#else
typedef int regex_nfa_is_absent; /* ISO C forbids an empty file */
#endif

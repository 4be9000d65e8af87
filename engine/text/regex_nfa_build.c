/* SPDX-License-Identifier: Apache-2.0 */
/*
 * regex_nfa_build.c: Thompson's construction of an NFA from a pattern that PCRE2 has accepted.
 *
 * PCRE2 has checked the syntax and limited the nesting. This parser only finds the structure, and
 * declines whatever it does not know. Jumps are relative, so a repeat can copy or move its operand.
 */
#ifdef HAVE_PCRE2
#include "engine/text/regex_nfa.h"

#include <assert.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/mem.h"
#include "engine/base/status.h"

enum { UNBOUNDED = -1, ATOM_OPTIONS = PCRE2_CASELESS | PCRE2_DOTALL };

struct nfa_builder {
    const char *at, *end;
    uint32_t options; /* PCRE2's, at this point of the pattern */
    unsigned groups;
    bool is_declined;
    struct nfa_state *states; /* NFA_STATES_MAX of them */
    int count;
    struct regex_nfa *nfa; /* its atoms are counted, and stored once it has room for them */
};

static int peek(const struct nfa_builder *b, size_t ahead)
{
    return ahead < (size_t)(b->end - b->at) ? (uint8_t)b->at[ahead] : -1;
}

static bool is_among(int c, const char *set) { return c > 0 && strchr(set, c); }

static bool take(struct nfa_builder *b, const char *text)
{
    const size_t size = strlen(text);

    if (size > (size_t)(b->end - b->at) || memcmp(b->at, text, size) != 0) return false;
    b->at += size;
    return true;
}

static void skip_past(struct nfa_builder *b, char closer)
{
    const char *found = memchr(b->at, closer, (size_t)(b->end - b->at));

    b->at = found ? found + 1 : b->end;
}

static bool has_room(struct nfa_builder *b, int states)
{
    if (states > NFA_STATES_MAX - b->count) b->is_declined = true;
    return !b->is_declined;
}

static void insert_state(struct nfa_builder *b, int at, struct nfa_state state)
{
    if (!has_room(b, 1)) return;
    assert(at <= b->count);
    memmove(b->states + at + 1, b->states + at, (size_t)(b->count++ - at) * sizeof state);
    b->states[at] = state;
}

static void add_state(struct nfa_builder *b, enum nfa_op op, int arg)
{
    insert_state(b, b->count, (struct nfa_state){op, arg, 0});
}

/* ---- single characters and anchors -------------------------------------------------------- */

static void skip_class(struct nfa_builder *b)
{
    (void)take(b, "^");
    (void)take(b, "]");
    while (b->at < b->end && !take(b, "]")) {
        if (take(b, "[:")) {
            (void)take(b, "^");
            while (peek(b, 0) >= 'a' && peek(b, 0) <= 'z') b->at++;
            if (!take(b, ":]")) b->is_declined = true;
            continue;
        }
        if (take(b, "\\") && is_among(peek(b, 0), "QEc")) b->is_declined = true;
        if (b->at < b->end) b->at++;
    }
}

static void skip_escape(struct nfa_builder *b)
{
    const int c = peek(b, 0);

    if (take(b, "p{") || take(b, "P{") || take(b, "x{")) {
        skip_past(b, '}');
    } else if (take(b, "x")) {
        for (int i = 0; i < 2 && is_among(peek(b, 0), "0123456789abcdefABCDEF"); i++) b->at++;
    } else if (is_among(c, "pP") && peek(b, 1) > 0) {
        b->at += 2;
    } else if (is_among(c, "dDsSwWhHvVtnrfea") || (c > 0 && c < 0x80 && !ascii_is_alnum(c))) {
        b->at++;
    } else {
        b->is_declined = true;
    }
}

static void parse_character(struct nfa_builder *b)
{
    struct regex_nfa *nfa = b->nfa;
    const char *from = b->at++;

    if (*from == '[') skip_class(b);
    else if (*from == '\\') skip_escape(b);
    /* Whether {,2} and { 2} are repeats depends on the version of PCRE2. */
    else if (*from == '{' && is_among(peek(b, 0), "0123456789, \t")) b->is_declined = true;
    while (b->at < b->end && (*b->at & 0xc0) == 0x80) b->at++;
    if (nfa->atom_count == NFA_STATES_MAX) b->is_declined = true;
    if (nfa->atoms) {
        nfa->atoms[nfa->atom_count].text = (sdb_slice){from, (size_t)(b->at - from)};
        nfa->atoms[nfa->atom_count].options = b->options & ATOM_OPTIONS;
    }
    add_state(b, NFA_ATOM, (int)nfa->atom_count++);
}

static bool parse_anchor(struct nfa_builder *b)
{
    const bool is_multiline = b->options & PCRE2_MULTILINE;
    const enum nfa_op end = b->options & PCRE2_DOLLAR_ENDONLY ? NFA_END : NFA_END_OR_LAST_NEWLINE;

    if (take(b, "^")) add_state(b, is_multiline ? NFA_LINE_START : NFA_START, 0);
    else if (take(b, "$")) add_state(b, is_multiline ? NFA_LINE_END : end, 0);
    else if (take(b, "\\A")) add_state(b, NFA_START, 0);
    else if (take(b, "\\z")) add_state(b, NFA_END, 0);
    else if (take(b, "\\Z")) add_state(b, NFA_END_OR_LAST_NEWLINE, 0);
    else if (take(b, "\\b")) add_state(b, NFA_BOUNDARY, 0);
    else if (take(b, "\\B")) add_state(b, NFA_NOT_BOUNDARY, 0);
    else return false;
    return true;
}

/* ---- repeats ------------------------------------------------------------------------------ */

static int parse_count(struct nfa_builder *b)
{
    int count = 0;

    if (!ascii_is_digit(peek(b, 0))) return UNBOUNDED;
    for (; ascii_is_digit(peek(b, 0)); b->at++)
        if (count <= NFA_STATES_MAX) count = count * 10 + (*b->at - '0');
    return count;
}

static bool parse_bounds(struct nfa_builder *b, int *out_min, int *out_max)
{
    const int c = peek(b, 0);

    *out_min = c == '+';
    *out_max = c == '?' ? 1 : UNBOUNDED;
    if (take(b, "*") || take(b, "+") || take(b, "?")) return true;
    if (!ascii_is_digit(peek(b, 1)) || !take(b, "{")) return false;
    *out_min = *out_max = parse_count(b);
    if (take(b, ",")) *out_max = parse_count(b);
    if (!take(b, "}")) b->is_declined = true;
    return true;
}

static struct nfa_state choice(bool is_lazy, int repeat, int leave)
{
    return (struct nfa_state){NFA_SPLIT, is_lazy ? leave : repeat, is_lazy ? repeat : leave};
}

/* Repeats the states from `first` on. Returns whether the result can match the empty string. */
static bool parse_repeat(struct nfa_builder *b, int first, bool can_be_empty)
{
    const int size = b->count - first;
    int min, max, copies;
    bool is_lazy;

    if (!parse_bounds(b, &min, &max)) return can_be_empty;
    is_lazy = take(b, "?");
    /* After an empty iteration PCRE2 leaves the loop, which an NFA cannot imitate. */
    if (peek(b, 0) == '+' || (max == UNBOUNDED && can_be_empty)) b->is_declined = true;
    copies = max != UNBOUNDED ? max : min ? min : 1;
    if (!has_room(b, (copies - 1) * size)) return true;
    for (int i = 1; i < copies; i++)
        memcpy(b->states + first + (ptrdiff_t)i * size, b->states + first,
               (size_t)size * sizeof *b->states);
    b->count = first + copies * size;
    if (max == UNBOUNDED) insert_state(b, b->count, choice(is_lazy, -size, 1));
    for (int i = copies - 1; i >= min && !b->is_declined; i--) {
        const int at = first + i * size;

        insert_state(b, at, choice(is_lazy, 1, b->count - at + 1));
    }
    return can_be_empty || !min;
}

/* ---- groups ------------------------------------------------------------------------------- */

static bool parse_alternatives(struct nfa_builder *b);

static void parse_options(struct nfa_builder *b)
{
    for (bool clears = false; is_among(peek(b, 0), "ims-"); b->at++) {
        const uint32_t option = *b->at == 'i' ? PCRE2_CASELESS
                                : *b->at == 'm' ? PCRE2_MULTILINE : PCRE2_DOTALL;

        if (*b->at == '-') clears = true;
        else b->options = clears ? b->options & ~option : b->options | option;
    }
}

/* Parses what follows a '('. Returns whether it can match the empty string. */
static bool parse_group(struct nfa_builder *b)
{
    const uint32_t outer_options = b->options;
    bool captures = true, can_be_empty;
    int slot;

    if (take(b, "?P<") || take(b, "?<")) {
        if (is_among(peek(b, 0), "=!*")) b->is_declined = true;
        skip_past(b, '>');
    } else if (take(b, "?")) {
        parse_options(b);
        if (take(b, ")")) return true; /* the options hold to the end of the enclosing group */
        if (!take(b, ":")) b->is_declined = true;
        captures = false;
    } else if (peek(b, 0) == '*') {
        b->is_declined = true;
    } else {
        captures = !(b->options & PCRE2_NO_AUTO_CAPTURE);
    }
    if (b->is_declined) return true;
    slot = captures ? 2 * (int)++b->groups : 0;
    if (captures) add_state(b, NFA_SAVE, slot);
    can_be_empty = parse_alternatives(b);
    if (captures) add_state(b, NFA_SAVE, slot + 1);
    if (!take(b, ")")) b->is_declined = true;
    b->options = outer_options;
    return can_be_empty;
}

static bool parse_sequence(struct nfa_builder *b)
{
    bool can_be_empty = true;

    while (!b->is_declined && b->at < b->end && *b->at != '|' && *b->at != ')') {
        const int first = b->count;
        bool is_optional = false;

        if (take(b, "(")) is_optional = parse_group(b);
        else if (parse_anchor(b)) is_optional = true;
        else parse_character(b);
        if (!parse_repeat(b, first, is_optional)) can_be_empty = false;
    }
    return can_be_empty;
}

static bool parse_alternatives(struct nfa_builder *b)
{
    int first = b->count, last_jump = -1; /* the jumps to the end form a list until it is known */
    bool can_be_empty = parse_sequence(b);

    while (take(b, "|") && has_room(b, 2)) {
        insert_state(b, first, (struct nfa_state){NFA_SPLIT, 1, b->count - first + 2});
        add_state(b, NFA_JUMP, last_jump);
        first = b->count;
        last_jump = first - 1;
        if (parse_sequence(b)) can_be_empty = true;
    }
    while (last_jump >= 0 && !b->is_declined) {
        const int previous = b->states[last_jump].arg;

        assert(b->states[last_jump].op == NFA_JUMP);
        b->states[last_jump].arg = b->count - last_jump;
        last_jump = previous;
    }
    return can_be_empty;
}

/* Returns false if the pattern is declined. */
static bool parse_pattern(struct regex_nfa *nfa, sdb_slice pattern, uint32_t options)
{
    struct nfa_builder b = {.at = pattern.data, .end = (const char *)pattern.data + pattern.size,
                            .options = options, .states = nfa->states, .nfa = nfa};

    nfa->atom_count = 0;
    add_state(&b, NFA_SAVE, 0);
    (void)parse_alternatives(&b);
    if (options & PCRE2_ENDANCHORED) add_state(&b, NFA_END, 0);
    add_state(&b, NFA_SAVE, 1);
    add_state(&b, NFA_MATCH, 0);
    nfa->state_count = (unsigned)b.count;
    return !b.is_declined && b.at == b.end && 2 * (b.groups + 1) == nfa->slot_count &&
           nfa->state_count * nfa->slot_count <= NFA_SLOTS_MAX;
}

/* The first pass counts the atoms, and the second stores them. SDB_NOTFOUND: declined. */
static sdb_status build_nfa(struct regex_nfa *nfa, sdb_slice pattern, uint32_t options)
{
    nfa->states = sdb__mem_alloc(nfa->allocator, NFA_STATES_MAX * sizeof *nfa->states);
    if (!nfa->states) return SDB_NOMEM;
    if (!parse_pattern(nfa, pattern, options)) return SDB_NOTFOUND;
    nfa->atoms = sdb__mem_zalloc(nfa->allocator, nfa->atom_count + 1, sizeof *nfa->atoms);
    nfa->atom_match = pcre2_match_data_create(1, nfa->general);
    if (!nfa->atoms || !nfa->atom_match) return SDB_NOMEM;
    return parse_pattern(nfa, pattern, options) ? SDB_OK : SDB_NOTFOUND;
}

sdb_status sdb__nfa_new(const sdb_allocator *a, pcre2_general_context *general, sdb_slice pattern,
                        const pcre2_code *code, struct regex_nfa **out_nfa)
{
    uint32_t options = 0, derived_options = 0, newline = 0, groups = 0;
    struct regex_nfa *nfa;
    sdb_status status;

    *out_nfa = NULL;
    (void)pcre2_pattern_info(code, PCRE2_INFO_ARGOPTIONS, &options);
    (void)pcre2_pattern_info(code, PCRE2_INFO_ALLOPTIONS, &derived_options);
    (void)pcre2_pattern_info(code, PCRE2_INFO_NEWLINE, &newline);
    (void)pcre2_pattern_info(code, PCRE2_INFO_CAPTURECOUNT, &groups);
    if (options & PCRE2_EXTENDED || newline != PCRE2_NEWLINE_LF) return SDB_OK;
    nfa = sdb__mem_alloc(a, sizeof *nfa);
    if (!nfa) return SDB_NOMEM;
    *nfa = (struct regex_nfa){.allocator = a, .general = general, .slot_count = 2 * (groups + 1),
                              .is_anchored = derived_options & PCRE2_ANCHORED};
    status = build_nfa(nfa, pattern, options);
    if (status == SDB_OK) *out_nfa = nfa;
    else sdb__nfa_free(nfa);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

void sdb__nfa_free(struct regex_nfa *nfa)
{
    if (!nfa) return;
    for (unsigned i = 0; nfa->atoms && i < nfa->atom_count; i++)
        pcre2_code_free(nfa->atoms[i].code);
    pcre2_match_data_free(nfa->atom_match);
    sdb__mem_free(nfa->allocator, nfa->atoms);
    sdb__mem_free(nfa->allocator, nfa->states);
    sdb__mem_free(nfa->allocator, nfa);
}

#else
typedef int regex_nfa_build_is_absent; /* ISO C forbids an empty file */
#endif

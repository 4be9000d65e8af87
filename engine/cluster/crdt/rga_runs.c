/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rga_runs.c: the replicated part of a text, which is a grow-only set of characters, stored as
 * runs. A run may arrive before its parent: it is an orphan, and stays invisible until then.
 */
#include <inttypes.h>

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/cluster/crdt/crdt_state.h"
#include "engine/text/utf8.h"

static sdb_status reserve_runs(const sdb_allocator *allocator, struct rga_runs *runs, size_t more)
{
    return sdb__mem_reserve(allocator, &runs->items, &runs->capacity, runs->count + more,
                            sizeof *runs->items);
}

static sdb_status reserve_chars(struct crdt_state *state, size_t more)
{
    struct rga_text *text = &state->text;

    return sdb__mem_reserve(state->allocator, &text->chars, &text->char_capacity,
                            text->char_count + more, sizeof *text->chars);
}

sdb_status sdb__rga_append_run(const sdb_allocator *allocator, struct rga_runs *runs,
                               struct rga_run run)
{
    TRY(reserve_runs(allocator, runs, 1));
    runs->items[runs->count++] = run;
    return SDB_OK;
}

sdb_status sdb__rga_append_utf8(struct crdt_state *state, sdb_slice utf8)
{
    const uint8_t *bytes = utf8.data;

    TRY(reserve_chars(state, utf8.size));
    for (size_t at = 0; at < utf8.size;) {
        int length = utf8_sequence(bytes + at, bytes + utf8.size);
        uint32_t packed = 0;

        if (length <= 0) return FAIL(SDB_INVALID, "the text is not valid UTF-8 at byte %zu", at);
        for (int i = 0; i < length; i++) packed |= (uint32_t)bytes[at++] << 8 * i;
        state->text.chars[state->text.char_count++] = packed;
    }
    return SDB_OK;
}

void sdb__rga_write_utf8(struct varint_writer *writer, const struct rga_text *text,
                         struct rga_run run)
{
    uint8_t chunk[256];
    size_t size = 0, count = range_length(run.dots);

    for (size_t i = 0; i < count; i++) {
        uint32_t packed = text->chars[run.chars + i];

        put_u32(chunk + size, packed);
        size += 1u + (packed > 0xff) + (packed > 0xffff) + (packed > 0xffffff);
        if (size + sizeof packed > sizeof chunk || i + 1 == count) {
            sdb__varint_write_raw(writer, chunk, size);
            size = 0;
        }
    }
}

static struct rga_run *clip(const struct rga_runs *runs, struct dot_range *part)
{
    return ranges_clip(runs->items, runs->count, sizeof *runs->items, part);
}

/*
 * Counts the children whose parent is among `parents`. A parent must be older than its child, which
 * also rules out cycles.
 */
static sdb_status match_parents(const struct rga_runs *children, const struct rga_runs *parents,
                                size_t *matched)
{
    for (size_t i = 0; i < children->count; i++) {
        struct dot_range dot = range_of_dot(children->items[i].parent);
        const struct rga_run *parent = clip(parents, &dot);

        if (!parent) continue;
        if (rga_slice(parent, dot).lamport >= children->items[i].lamport)
            return FAIL(SDB_INVALID, "malformed CRDT: a character is not newer than its parent");
        ++*matched;
    }
    return SDB_OK;
}

static size_t count_children(const struct rga_runs *runs)
{
    size_t count = 0;

    for (size_t i = 0; i < runs->count; i++) count += runs->items[i].parent.actor != 0;
    return count;
}

sdb_status sdb__rga_check(struct rga_text *text)
{
    size_t matched = 0;

    TRY(match_parents(&text->runs, &text->runs, &matched));
    text->orphans = count_children(&text->runs) - matched;
    return SDB_OK;
}

static bool runs_agree(const struct rga_text *a_text, struct rga_run a,
                       const struct rga_text *b_text, struct rga_run b)
{
    if (a.lamport != b.lamport || dot_compare(a.parent, b.parent)) return false;
    return a.chars == RGA_NO_CHARS || b.chars == RGA_NO_CHARS ||
           !memcmp(a_text->chars + a.chars, b_text->chars + b.chars,
                   range_length(a.dots) * sizeof *a_text->chars);
}

/* Fills text.added with the parts of the other runs that are new. */
static sdb_status find_added(struct crdt_state *state, const struct rga_text *other)
{
    struct rga_text *text = &state->text;

    text->added.count = 0;
    for (size_t i = 0; i < other->runs.count; i++) {
        const struct rga_run *run = &other->runs.items[i];

        FOR_EACH_PART(run->dots) {
            const struct rga_run *own = clip(&text->runs, &part);

            if (!own)
                TRY(sdb__rga_append_run(state->allocator, &text->added, rga_slice(run, part)));
            else if (!runs_agree(text, rga_slice(own, part), other, rga_slice(run, part)))
                return FAIL(SDB_INVALID, "two replicas have edited the text as actor %" PRIu64,
                            part.actor);
        }
    }
    return SDB_OK;
}

static void store_added(struct rga_text *text, const struct rga_text *other)
{
    struct rga_run *added = text->added.items;

    for (size_t i = 0; i < text->added.count; i++) {
        size_t count = range_length(added[i].dots);

        if (added[i].chars == RGA_NO_CHARS) continue;
        memcpy(text->chars + text->char_count, other->chars + added[i].chars,
               count * sizeof *text->chars);
        added[i].chars = text->char_count;
        text->char_count += count;
    }
    if (text->added.count == 1) { /* typing extends a run */
        struct dot_range dot = range_of_dot(added->parent);
        struct rga_run *parent = clip(&text->runs, &dot);

        if (parent && rga_can_extend(parent, added)) {
            parent->dots.end = added->dots.end;
            return;
        }
    }
    sdb__sorted_insert(text->runs.items, &text->runs.count, added, text->added.count,
                       sizeof *added, sdb__ranges_compare);
}

sdb_status sdb__rga_join(struct crdt_state *state, const struct crdt_state *other)
{
    struct rga_text *text = &state->text;
    size_t matched = 0, adopted = 0;

    TRY(find_added(state, &other->text));
    TRY(match_parents(&text->added, &text->runs, &matched));
    if (matched < text->added.count) TRY(match_parents(&text->added, &text->added, &matched));
    if (text->orphans) TRY(match_parents(&text->runs, &text->added, &adopted));
    TRY(reserve_runs(state->allocator, &text->runs, text->added.count));
    TRY(reserve_chars(state, other->text.char_count));

    store_added(text, &other->text);
    text->orphans = text->orphans + count_children(&text->added) - matched - adopted;
    if (other->text.max_lamport > text->max_lamport) text->max_lamport = other->text.max_lamport;
    if (adopted && !MUTANT(rga_forgets_orphans)) sdb__rga_drop_view(state);
    if (text->view) sdb__rga_update_view(state, &other->removed);
    return SDB_OK;
}

/* A local run is valid and newer than all others, and its dots are neither seen nor removed. */
bool sdb__rga_join_typing(struct crdt_state *state, const struct crdt_state *delta)
{
    struct rga_text *text = &state->text;
    size_t count = delta->text.char_count;
    struct dot_range parent, *seen;
    struct rga_run run, *extended;

    if (!count || delta->removed.count || text->orphans) return false;
    if (text->char_count + count > text->char_capacity) return false;
    run = delta->text.runs.items[0];
    run.chars = text->char_count;
    parent = range_of_dot(run.parent);
    extended = clip(&text->runs, &parent);
    seen = ranges_clip(state->seen.ranges, state->seen.count, sizeof *seen, &parent);
    if (!extended || !seen || !sdb__rga_extend_view(text->view, &run)) return false;
    seen->end = extended->dots.end = run.dots.end;
    for (size_t i = 0; i < count; i++) text->chars[text->char_count++] = delta->text.chars[i];
    text->max_lamport = delta->text.max_lamport;
    return true;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* crdt_model.c: see crdt_model.h. */
#include "tests/services/replication/crdt/crdt_model.h"

#include <inttypes.h>

#include "engine/text/utf8.h"
#include "engine/value/value.h"

static bool same_target(const struct event *a, const struct event *b)
{
    return a->type == b->type && a->depth == b->depth;
}

/* Whether `later` ends the effect of an event that it has observed. */
static bool cancels(const struct event *later, const struct event *event)
{
    if (later->type == SDB_CRDT_MAP) return event->depth > later->depth;
    if (!same_target(later, event)) return false;
    if (later->action == SDB_CRDT_INCREMENT) return later->actor == event->actor;
    if (later->action == SDB_CRDT_REMOVE)
        return later->type == SDB_CRDT_OR_SET && later->element == event->element;
    return later->action == SDB_CRDT_CLEAR || later->action == SDB_CRDT_ASSIGN;
}

/* What the events in effect on one target add up to. Elements are bits. */
struct summary {
    unsigned added, removed;
    int64_t sum, own_total;
    const struct event *latest;
};

static struct summary summarize(const struct model *model, const struct event *reader)
{
    struct summary summary = {0};

    for (int i = 0; i < model->count; i++) {
        const struct event *event = &model->events[i], *latest = summary.latest;
        bool in_effect = (reader->observed >> i & 1) && same_target(event, reader);
        unsigned element = event->element ? 1u << (event->element - 'a') : 0;

        for (int j = i + 1; j < model->count && in_effect; j++)
            in_effect = !((reader->observed >> j & 1) && (model->events[j].observed >> i & 1) &&
                          cancels(&model->events[j], event));
        if (!in_effect || event->action == SDB_CRDT_CLEAR) continue;
        if (event->action != SDB_CRDT_REMOVE) summary.added |= element;
        else if (event->type == SDB_CRDT_2P_SET) summary.removed |= element;
        summary.sum += event->number;
        if (event->actor == reader->actor) summary.own_total = event->number;
        if (!latest || event->number > latest->number ||
            (event->number == latest->number && event->actor > latest->actor))
            summary.latest = event;
    }
    return summary;
}

/* Appends the visible descendants of `parent` in preorder, the newest child first. */
static size_t list_chars(const struct model *model, uint64_t known, int parent, int *list,
                         size_t count)
{
    for (uint64_t below = UINT64_MAX;;) {
        uint64_t best_rank = 0;
        int best = -1;

        for (int i = parent + 1; i < model->char_count; i++) {
            const struct model_char *c = &model->chars[i];
            uint64_t rank;

            if (c->parent != parent || !(known >> c->event & 1)) continue;
            rank = c->lamport << 8 | model->events[c->event].actor;
            if (rank >= below || rank < best_rank) continue;
            best = i;
            best_rank = rank;
        }
        if (best < 0) return count;
        if (!(model->chars[best].deleted_by & known)) list[count++] = best;
        count = list_chars(model, known, best, list, count);
        below = best_rank;
    }
}

static void add_splice(struct model *model, const struct event *event)
{
    int list[EVENTS * INSERT_MAX] = {0}, parent;
    uint64_t lamport = 0;

    ck_assert_uint_le(event->position + event->deleted,
                      list_chars(model, event->observed, -1, list, 0));
    for (int i = 0; i < model->char_count; i++)
        if ((event->observed >> model->chars[i].event & 1) && model->chars[i].lamport > lamport)
            lamport = model->chars[i].lamport;
    for (size_t i = 0; i < event->deleted; i++)
        model->chars[list[event->position + i]].deleted_by |= UINT64_C(1) << model->count;
    parent = event->position ? list[event->position - 1] : -1;
    for (size_t i = 0; i < event->inserted; i++) {
        model->chars[model->char_count] = (struct model_char){model->count, parent, ++lamport, 0};
        parent = model->char_count++;
    }
}

bool model_add(struct model *model, struct event event)
{
    struct summary before = summarize(model, &event);
    unsigned element = 1u << (event.element - 'a');

    if (event.action == SDB_CRDT_ADD && (before.removed & element)) return false;
    if (event.action == SDB_CRDT_REMOVE && !((before.added | before.removed) & element))
        event.element = 0;
    if (event.action == SDB_CRDT_INCREMENT) event.number += before.own_total;
    if (event.action == SDB_CRDT_ASSIGN && before.latest && event.number <= before.latest->number)
        event.number = before.latest->number + 1;
    if (event.action == SDB_CRDT_SPLICE) add_splice(model, &event);
    model->events[model->count++] = event;
    return true;
}

void model_append_char(char *text, int index)
{
    static const uint32_t first_of_length[] = {'A', 0x100, 0x4e00, 0x1f600};

    text += strlen(text);
    text[utf8_put((uint8_t *)text, first_of_length[index % 4] + (uint32_t)index / 4)] = '\0';
}

void model_value(const struct model *model, uint64_t known, sdb_crdt_type type, size_t depth,
                 char out[VALUE_TEXT_MAX])
{
    struct summary summary =
        summarize(model, &(struct event){.observed = known, .type = type, .depth = depth});
    int list[EVENTS * INSERT_MAX];

    memset(out, 0, ELEMENTS + 1);
    if (type == SDB_CRDT_TEXT) {
        size_t count = list_chars(model, known, -1, list, 0);

        for (size_t i = 0; i < count; i++) model_append_char(out, list[i]);
    } else if (type <= SDB_CRDT_PN_COUNTER) {
        (void)snprintf(out, VALUE_TEXT_MAX, "%" PRId64, summary.sum);
    } else if (type == SDB_CRDT_LWW_REGISTER) {
        if (summary.latest) *out = summary.latest->element;
    } else {
        for (int i = 0; i < ELEMENTS; i++)
            if ((summary.added & ~summary.removed) >> i & 1) *out++ = (char)('a' + i);
    }
}

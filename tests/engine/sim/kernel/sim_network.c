/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sim_network.c: carries segments between machines, with delays and losses.
 *
 * A segment that is lost stays first in its flow and is tried again later, as TCP retransmits it.
 * So the flows of one link recover at different times. Only a socket that has been closed gives up,
 * which leaves its peer half-open.
 */
#include <stdlib.h>
#include <string.h>

#include "tests/engine/sim/kernel/network.h"

#define RETRANSMISSION_MAX_NS (400 * SIM_MS)

/* Longer delays come from partitions, which end. Here they would cause elections for ever. */
#define SLOW_DELAY_NS (20 * SIM_MS)

enum { SLOW_ONE_IN = 100 };

/* The faults of one direction between two machines. */
struct link {
    uint64_t cut_until_ns, drops_large_until_ns, drops_closes_until_ns;
    size_t max_bytes;
};

static struct flow *busy_flows, *stalled_flows;
static uint64_t next_due_ns = SIM_FOREVER;
static struct link links[SIM_MACHINES_MAX][SIM_MACHINES_MAX];
static bool is_detached[SIM_MACHINES_MAX];

/* ---- queues ---- */

void segments_append(struct segment_queue *queue, struct segment *segment)
{
    segment->next = NULL;
    *(queue->first ? &queue->last->next : &queue->first) = segment;
    queue->last = segment;
}

struct segment *segments_take(struct segment_queue *queue)
{
    struct segment *segment = queue->first;

    queue->first = segment->next;
    return segment;
}

void segments_clear(struct segment_queue *queue)
{
    while (queue->first) free(segments_take(queue));
}

/* ---- delivery ---- */

static uint64_t choose_delay(void)
{
    const uint64_t usual_ns = (uint64_t)sim_knob_scale("latency_us", 10, 5000) * SIM_US;

    return sim_scale(usual_ns / 8, sim_one_in(SLOW_ONE_IN) ? SLOW_DELAY_NS : usual_ns);
}

struct segment *flow_send(struct flow *flow, enum segment_kind kind, size_t size)
{
    struct segment *segment = malloc(sizeof *segment + size);

    if (!segment) sim_fail("out of memory for a segment");
    *segment = (struct segment){.kind = kind, .due_ns = now_ns + choose_delay(), .size = size};
    segments_append(&flow->segments, segment);
    if (segment->due_ns < next_due_ns) next_due_ns = segment->due_ns;
    if (flow->is_busy) return segment;
    flow->is_busy = true;
    flow->next_busy = busy_flows;
    busy_flows = flow;
    return segment;
}

static bool is_lost(const struct flow *flow, const struct segment *segment)
{
    const struct link *link = &links[flow->from][flow->to];
    const bool closes = segment->kind == SEGMENT_FIN || segment->kind == SEGMENT_RESET;

    return is_detached[flow->to] || link->cut_until_ns > now_ns ||
           flow->stalled_until_ns > now_ns || (closes && link->drops_closes_until_ns > now_ns) ||
           (segment->size > link->max_bytes && link->drops_large_until_ns > now_ns);
}

static void advance_flow(struct flow *flow)
{
    struct segment_queue *queue = &flow->segments;

    while (queue->first && queue->first->due_ns <= now_ns) {
        if (!is_lost(flow, queue->first)) {
            tcp_arrive(flow, segments_take(queue));
        } else if (flow->give_up_ns && flow->give_up_ns <= now_ns && tcp_may_give_up(flow)) {
            segments_clear(queue);
            sim_count("lost closes");
        } else {
            queue->first->due_ns = now_ns + 1 + sim_below(RETRANSMISSION_MAX_NS);
        }
    }
}

uint64_t network_advance(void)
{
    if (next_due_ns > now_ns) return next_due_ns;
    for (struct flow *flow = busy_flows; flow; flow = flow->next_busy) advance_flow(flow);
    next_due_ns = SIM_FOREVER;
    for (struct flow **link = &busy_flows; *link;) {
        struct flow *flow = *link;
        const struct segment *first = flow->segments.first;

        flow->is_busy = first != NULL;
        if (first && first->due_ns < next_due_ns) next_due_ns = first->due_ns;
        if (first) link = &flow->next_busy;
        else *link = flow->next_busy;
    }
    notify_pollers();
    return next_due_ns;
}

/* ---- faults ---- */

void sim_network_cut(unsigned from, unsigned to, uint64_t ns)
{
    links[from][to].cut_until_ns = deadline_after(ns);
}

void sim_network_drop_large(unsigned from, unsigned to, size_t max_bytes, uint64_t ns)
{
    links[from][to].max_bytes = max_bytes;
    links[from][to].drops_large_until_ns = deadline_after(ns);
}

void sim_network_drop_closes(unsigned from, unsigned to, uint64_t ns)
{
    links[from][to].drops_closes_until_ns = deadline_after(ns);
}

void flow_stall(struct flow *flow, uint64_t ns)
{
    if (!flow->stalled_until_ns) {
        flow->next_stalled = stalled_flows;
        stalled_flows = flow;
    }
    flow->stalled_until_ns = deadline_after(ns);
}

void sim_network_heal(void)
{
    memset(links, 0, sizeof links);
    for (struct flow *flow = stalled_flows; flow; flow = flow->next_stalled)
        flow->stalled_until_ns = now_ns;
}

void network_lose_power(unsigned machine)
{
    is_detached[machine] = true;
    tcp_forget(machine);
}

void network_attach(unsigned machine)
{
    is_detached[machine] = false;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* network.h: what TCP sockets and the network between machines know of each other. */
#ifndef SDB_TESTS_ENGINE_SIM_KERNEL_NETWORK_H
#define SDB_TESTS_ENGINE_SIM_KERNEL_NETWORK_H

#include "tests/engine/sim/kernel/kernel.h"

enum segment_kind { SEGMENT_SYN, SEGMENT_SYN_ACK, SEGMENT_DATA, SEGMENT_FIN, SEGMENT_RESET };

struct segment {
    struct segment *next;
    enum segment_kind kind;
    uint64_t due_ns;
    size_t size, consumed;
    char data[];
};

struct segment_queue {
    struct segment *first, *last;
};

/* One direction of a connection. Its segments arrive in order, unless its sender gives up. */
struct flow {
    struct flow *next_busy, *next_stalled;
    struct segment_queue segments;
    unsigned from, to; /* machines */
    uint64_t stalled_until_ns; /* 0: it has never stalled */
    uint64_t give_up_ns; /* from then on, a lost segment ends the flow in silence; 0: never */
    bool is_busy;
};

void segments_append(struct segment_queue *queue, struct segment *segment);
/* The caller frees it. */
struct segment *segments_take(struct segment_queue *queue);
void segments_clear(struct segment_queue *queue);

/* Returns the new segment, whose data the caller fills in. */
struct segment *flow_send(struct flow *flow, enum segment_kind kind, size_t size);
/* Loses all its segments for so long from now. */
void flow_stall(struct flow *flow, uint64_t ns);
/* A machine that has lost power answers nothing, until this is called for it. */
void network_attach(unsigned machine);

/* ---- sim_tcp.c ---- */

/* Takes over a segment that has reached the end of its flow. */
void tcp_arrive(struct flow *flow, struct segment *segment);
/* False while the receiver would keep asking, as for its connection or for room to send. */
bool tcp_may_give_up(const struct flow *flow);
/* Forgets the machine's connections, without telling their peers. */
void tcp_forget(unsigned machine);

#endif

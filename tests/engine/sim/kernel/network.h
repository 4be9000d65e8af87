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

/* One direction of a connection. Its segments arrive in order, and none is lost. */
struct flow {
    struct flow *next_busy;
    struct segment_queue segments;
    unsigned from, to; /* machines */
    bool is_busy;
};

void segments_append(struct segment_queue *queue, struct segment *segment);
/* The caller frees it. */
struct segment *segments_take(struct segment_queue *queue);
void segments_clear(struct segment_queue *queue);

/* Returns the new segment, whose data the caller fills in. */
struct segment *flow_send(struct flow *flow, enum segment_kind kind, size_t size);
/* A machine that has lost power answers nothing, until this is called for it. */
void network_attach(unsigned machine);

/* ---- sim_tcp.c ---- */

/* Takes over a segment that has reached the end of its flow. */
void tcp_arrive(struct flow *flow, struct segment *segment);
/* Forgets the machine's connections, without telling their peers. */
void tcp_forget(unsigned machine);

#endif

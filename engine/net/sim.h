/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sim.h: a deterministic simulated network, whose hosts are ordinary event loops.
 *
 * Time is virtual, and every choice follows from the seed. Connections behave like TCP: bytes
 * arrive in order, but late and in pieces, and a connection may stall or be reset. Datagrams may be
 * reordered, lost or duplicated.
 *
 * One thread uses a simulation and all its loops. sdb__loop_turn or sdb__loop_run on one host also
 * runs the others, and fails with SDB_TIMEOUT if it would wait forever. TLS works, but OpenSSL's
 * own random numbers make such a run unrepeatable.
 */
#ifndef SDB_ENGINE_NET_SIM_H
#define SDB_ENGINE_NET_SIM_H

#include "engine/net/loop.h"

struct net_sim;

/* All zeros is a perfect network. */
struct net_sim_faults {
    uint64_t min_delay_ns, max_delay_ns; /* one way, drawn for each segment */
    size_t max_segment; /* reads and writes are cut at random sizes up to this; 0: not cut */
    size_t window;      /* bytes in flight or unread in each direction; 0 means 256 KiB */
    uint32_t resets_per_million; /* the probability that a segment resets its connection */
    uint32_t drops_per_million, duplicates_per_million; /* the probabilities for a datagram */
};

/* A NULL allocator means malloc. Fails with SDB_NOMEM. */
sdb_status sdb__netsim_new(const sdb_allocator *allocator, uint64_t seed, struct net_sim **out_sim);
/* Also frees the remaining loops. NULL is allowed. */
void sdb__netsim_free(struct net_sim *sim);

/* Applies to the segments that are sent from now on. */
void sdb__netsim_set_faults(struct net_sim *sim, const struct net_sim_faults *faults);

/*
 * Starts a host at the IP address of `address`, with its own allocator or NULL. sdb__loop_free
 * kills it, which resets its connections, and the address can then be started again. Connecting to
 * an address without a host times out. Fails with SDB_BUSY or SDB_NOMEM.
 */
sdb_status sdb__netsim_add_host(struct net_sim *sim, const sdb_allocator *allocator,
                                const struct net_address *address, struct net_loop **out_loop);

/* Runs the next turn of any host, unless it is after `until_ns`. Returns false if none ran. */
bool sdb__netsim_step(struct net_sim *sim, uint64_t until_ns);
/* Runs all turns in this span of time, and advances the clock to its end. */
void sdb__netsim_run(struct net_sim *sim, uint64_t duration_ns);

uint64_t sdb__netsim_now_ns(const struct net_sim *sim);
/* A hash of all events so far, with their times and bytes. Equal seeds give equal hashes. */
uint64_t sdb__netsim_hash(const struct net_sim *sim);

/*
 * Holds back all segments from one IP address to another, and drops datagrams, until
 * sdb__netsim_heal. Call it for both directions to make a symmetric partition. Fails with
 * SDB_NOMEM.
 */
sdb_status sdb__netsim_partition(struct net_sim *sim, const struct net_address *from,
                                 const struct net_address *to);
/* The same for each segment of `min_size` bytes or more, and what follows it on its connection. */
sdb_status sdb__netsim_hold_large(struct net_sim *sim, const struct net_address *from,
                                  const struct net_address *to, size_t min_size);
void sdb__netsim_heal(struct net_sim *sim);
/* Resets all connections between two IP addresses. Bytes in flight are lost. */
void sdb__netsim_reset(struct net_sim *sim, const struct net_address *a,
                       const struct net_address *b);

/* A paused host runs no turn, like a stopped process. */
void sdb__netsim_pause(struct net_loop *loop, bool paused);
/* Sets the offset of a host's wall clock. */
void sdb__netsim_skew_clock(struct net_loop *loop, int64_t offset_ns);

#endif

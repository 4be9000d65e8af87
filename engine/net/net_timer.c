/* SPDX-License-Identifier: Apache-2.0 */
/*
 * net_timer.c: timers in an intrusive pairing heap, so that starting one cannot fail.
 *
 * Starting takes constant time; stopping and firing take amortized logarithmic time. `previous` is
 * a timer's left sibling, or its parent if it is the first child.
 */
#include "engine/net/net_backend.h"

static struct net_timer *meld(struct net_timer *a, struct net_timer *b)
{
    if (!a || !b) return a ? a : b;
    if (b->deadline_ns != a->deadline_ns ? b->deadline_ns < a->deadline_ns
                                         : b->sequence < a->sequence) {
        struct net_timer *later = a;

        a = b;
        b = later;
    }
    b->next = a->child;
    b->previous = a;
    if (a->child) a->child->previous = b;
    a->child = b;
    return a;
}

/* Melds siblings in pairs from the left, then the pairs from the right. */
static struct net_timer *meld_siblings(struct net_timer *first)
{
    struct net_timer *pairs = NULL, *root = NULL;

    while (first) {
        struct net_timer *second = first->next, *rest = second ? second->next : NULL;
        struct net_timer *pair = meld(first, second);

        pair->next = pairs;
        pairs = pair;
        first = rest;
    }
    while (pairs) {
        struct net_timer *rest = pairs->next;

        root = meld(root, pairs);
        pairs = rest;
    }
    return root;
}

void sdb__timer_stop(struct net_loop *loop, struct net_timer *timer)
{
    struct net_timer *children;

    if (!timer->active) return;
    timer->active = false;
    children = meld_siblings(timer->child);
    if (timer == loop->timers) {
        loop->timers = children;
        return;
    }
    if (timer->previous->child == timer)
        timer->previous->child = timer->next;
    else
        timer->previous->next = timer->next;
    if (timer->next) timer->next->previous = timer->previous;
    loop->timers = meld(loop->timers, children);
}

static void start_at(struct net_loop *loop, struct net_timer *timer, uint64_t deadline_ns)
{
    sdb__timer_stop(loop, timer);
    timer->deadline_ns = deadline_ns;
    timer->sequence = loop->timer_sequence++;
    timer->active = true;
    timer->child = timer->next = timer->previous = NULL;
    loop->timers = meld(loop->timers, timer);
}

void sdb__timer_start(struct net_loop *loop, struct net_timer *timer, uint64_t delay_ns)
{
    start_at(loop, timer, add_saturating(sdb__loop_now_ns(loop), delay_ns));
}

void sdb__timers_run(struct net_loop *loop)
{
    const uint64_t first_new = loop->timer_sequence; /* these wait for the next turn */
    struct net_timer *timer;

    while ((timer = loop->timers) && timer->deadline_ns <= loop->now_ns &&
           timer->sequence < first_new) {
        sdb__timer_stop(loop, timer);
        run_callback(loop, "timer", timer->run, timer->context);
    }
}

void sdb__deadline_set(struct net_loop *loop, struct net_deadline *deadline, uint64_t delay_ns)
{
    deadline->at_ns = add_saturating(sdb__loop_now_ns(loop), delay_ns);
    if (deadline->at_ns == NET_FOREVER) return;
    if (!deadline->timer.active || deadline->timer.deadline_ns > deadline->at_ns)
        start_at(loop, &deadline->timer, deadline->at_ns);
}

bool sdb__deadline_has_passed(struct net_loop *loop, struct net_deadline *deadline)
{
    if (deadline->at_ns <= loop->now_ns) return true;
    if (deadline->at_ns != NET_FOREVER) start_at(loop, &deadline->timer, deadline->at_ns);
    return false;
}

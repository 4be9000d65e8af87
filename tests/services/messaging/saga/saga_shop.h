/* SPDX-License-Identifier: Apache-2.0 */
/*
 * saga_shop.h: a shop with the steps order (local), payment (external) and stock (local), as the
 * type "checkout" and as three choreographed types with the names of the steps.
 *
 * An id is a number. An input is a script such as "..r .u.", with one letter for each action, a
 * space, and one for each compensation:
 *     .  succeeds                  u  takes effect and then fails
 *     r  is rejected               f  like u in the first attempt, and then succeeds
 *                                  x  like u in the first attempt, and is then rejected
 */
#ifndef SDB_TESTS_SERVICES_MESSAGING_SAGA_SAGA_SHOP_H
#define SDB_TESTS_SERVICES_MESSAGING_SAGA_SAGA_SHOP_H

#include <sdb/saga.h>

#include "tests/index/kv/kv_fixture.h"

enum { SHOP_STEPS = 3, SHOP_TYPES = 4, SHOP_ORDERS = 256, SHOP_TIMEOUT_MS = 600000 };

struct shop_payment {
    char key[64];
    bool is_charged, is_refunded;
};

struct shop {
    struct io *io;
    sdb_options options;
    sdb_db *db;
    sdb_keyspace *effects;
    sdb_saga_runner *runner;
    sdb_saga_step steps[SHOP_STEPS];
    sdb_saga_type types[SHOP_TYPES];
    struct shop_payment payments[SHOP_ORDERS]; /* the provider's, which outlast a crash */
    char trace[64]; /* the calls of saga 0: "OPS" for actions, and "ops" for compensations */
    void (*during[SHOP_STEPS])(sdb_saga_call *call); /* each is called once, inside its step */
};

extern struct shop shop;

/* Resets the shop, with a new simulated disk and a clock that stands still. */
void shop_init(void);
void shop_open(void);
/* Defines the types in shop.db, and opens shop.runner. */
void shop_attach(void);
void shop_define(void);
sdb_saga_runner *shop_runner(void);
void shop_close(void);
void shop_done(void);

/* Runs and moves the clock on until no work is left, which is SDB_END, or until an error. */
sdb_status shop_run(sdb_saga_runner *runner);
/* SDB_SAGA_ANY if there is no such saga. */
sdb_saga_state shop_state(const char *type, const char *id);
/* How often each step is in effect, such as "110". */
const char *shop_effects(const char *id);
/* The topics of an id's events, each followed by a space. It checks all positions. */
const char *shop_events(const char *id);

TCase *saga_crash_cases(void);

#endif

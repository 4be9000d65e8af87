/* SPDX-License-Identifier: Apache-2.0 */
/* tree_fixture.h: an R-tree on a simulated disk, and a brute-force model to compare it with. */
#ifndef SDB_TESTS_MODELS_GEO_SPATIAL_TREE_FIXTURE_H
#define SDB_TESTS_MODELS_GEO_SPATIAL_TREE_FIXTURE_H

#include "engine/base/clock.h"
#include "index/geo/spatial/box_table.h"
#include "index/geo/spatial/rtree_inner.h"
#include "tests/index/kv/kv_fixture.h"

enum { MODEL_IDS = 600 };

/* Slot i stands for the id model_id(i). */
struct box_model {
    bool has[MODEL_IDS];
    int32_t boxes[MODEL_IDS][RTREE_COLUMNS_MAX];
};

int64_t model_id(unsigned slot);

/* Mostly small boxes, with some points, duplicates, huge and infinite ones. */
void random_box(const struct rtree_shape *shape, uint64_t *random, int32_t *out);

/* Compares one random window query, and one nearest-neighbour query, with the model. */
void expect_window(const struct rtree_io *io, const struct box_model *model, uint64_t *random);
void expect_nearest(const struct rtree_io *io, const struct box_model *model, uint64_t *random);
/* Runs the deep check, and compares its digest with the model's. */
struct rtree_report expect_sound(const struct rtree_io *io, const struct box_model *model);

struct tree_fixture {
    struct io *disk;
    sdb_options options;
    sdb_db *db;
    sdb_keyspace *keyspace;
    struct rtree_shape shape;
    struct rtree_io io;
};

/* Creates and commits an empty tree. `allocator` may be NULL. */
void tree_open(struct tree_fixture *f, struct rtree_shape shape, const sdb_allocator *allocator);
void tree_reopen(struct tree_fixture *f);
void tree_close(struct tree_fixture *f);
void tree_begin(struct tree_fixture *f, unsigned flags);
void tree_commit(struct tree_fixture *f);
void tree_abort(struct tree_fixture *f);

/* The test cases of the other files. */
void add_damage_cases(Suite *suite);
void add_api_cases(Suite *suite);

#endif

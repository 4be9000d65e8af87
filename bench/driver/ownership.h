/* SPDX-License-Identifier: Apache-2.0 */
/* ownership.h: the directory of a benchmark's database, and which files in it may be deleted. */
#ifndef SDB_BENCH_DRIVER_OWNERSHIP_H
#define SDB_BENCH_DRIVER_OWNERSHIP_H

#include "bench/stage.h"

/*
 * Locks the directory and sets stage->directory. It is created unless config->use_existing is set.
 * Fails if it is in use, or if the benchmark did not create it.
 */
bench_answer bench_ownership_claim(bench_stage *stage);

/* Claims the directory if needed, deletes the closed database, and records the new data set. */
bench_answer bench_ownership_reset(bench_stage *stage);

/* Reads which data set the claimed directory holds. */
bench_answer bench_ownership_read(const bench_stage *stage, bench_generator *out_generator,
                                  bench_codec *out_codec);

/* Unlocks the directory, if it was claimed. `removes` deletes the closed database first. */
void bench_ownership_release(bench_stage *stage, bool removes);

/* Parses the text of a manifest. Returns false unless it describes a valid data set. */
bool bench_manifest_parse(const char *text, bench_generator *out_generator, bench_codec *out_codec);

#endif

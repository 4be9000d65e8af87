/* SPDX-License-Identifier: Apache-2.0 */
/*
 * obj_erasure.c: systematic Reed-Solomon 6+3 over GF(2^8), with ISA-L.
 *
 * The generator is the identity above a Cauchy matrix, so any 6 of its 9 rows can be inverted.
 */
#include "engine/base/dynamic_library.h"
#include "services/objects/store/obj_shards.h"

enum { K = OBJ_DATA_SHARDS, TABLE_BYTES = 32 * K * OBJ_PARITY_SHARDS };

static struct {
    void (*generate)(uint8_t *matrix, int rows, int columns);
    int (*invert)(uint8_t *matrix, uint8_t *inverse, int size);
    void (*init_tables)(int columns, int rows, uint8_t *matrix, uint8_t *tables);
    void (*multiply)(int size, int columns, int rows, uint8_t *tables, uint8_t **in, uint8_t **out);
    struct library_problem problem;
    uint8_t generator[OBJ_SHARDS][K], parity_tables[TABLE_BYTES];
} isal;

static void load_library(void)
{
#ifdef HAVE_ISAL
    const struct library_symbol symbols[] = {{"gf_gen_cauchy1_matrix", &isal.generate, false},
                                             {"gf_invert_matrix", &isal.invert, false},
                                             {"ec_init_tables", &isal.init_tables, false},
                                             {"ec_encode_data", &isal.multiply, false}};

    sdb__library_load("libisal.so.2", symbols, sizeof symbols / sizeof *symbols, &isal.problem);
    if (*isal.problem.text) return;
    isal.generate(isal.generator[0], OBJ_SHARDS, K);
    isal.init_tables(K, OBJ_PARITY_SHARDS, isal.generator[K], isal.parity_tables);
#else
    isal.problem = (struct library_problem){"sdb was built without it"};
#endif
}

sdb_status sdb__obj_erasure_load(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    pthread_once(&once, load_library);
    if (!*isal.problem.text) return SDB_OK;
    return FAIL(SDB_INVALID, "erasure coding needs ISA-L: %s", isal.problem.text);
}

void sdb__obj_erasure_encode(uint8_t *pieces, size_t piece_size)
{
    uint8_t *piece[OBJ_SHARDS];

    for (size_t i = 0; i < OBJ_SHARDS; i++) piece[i] = pieces + i * piece_size;
    isal.multiply((int)piece_size, K, OBJ_PARITY_SHARDS, isal.parity_tables, piece, piece + K);
}

void sdb__obj_erasure_decode(uint8_t *pieces, size_t piece_size, unsigned intact)
{
    uint8_t rows[K][K], inverse[K][K], tables[TABLE_BYTES], *in[K], *out[K];
    int known = 0, missing = 0;

    for (size_t i = 0; i < OBJ_SHARDS && known < K; i++) {
        if (!(intact >> i & 1)) continue;
        memcpy(rows[known], isal.generator[i], K);
        in[known++] = pieces + i * piece_size;
    }
    (void)isal.invert(rows[0], inverse[0], K);
    for (size_t i = 0; i < K; i++) {
        if (intact >> i & 1) continue;
        memcpy(rows[missing], inverse[i], K);
        out[missing++] = pieces + i * piece_size;
    }
    isal.init_tables(K, missing, rows[0], tables);
    isal.multiply((int)piece_size, K, missing, tables, in, out);
}

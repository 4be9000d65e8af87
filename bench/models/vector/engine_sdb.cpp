/* SPDX-License-Identifier: Apache-2.0 */
/*
 * engine_sdb.cpp: sdb through SQL, in a file. The filtered column has no index.
 *
 * Replacing rows includes the merges that follow. Its recall is that of the default effort.
 */
#include "bench/models/vector/sdb_client.hpp"

/* Writes every `step`-th row from `first` on, in transactions of 1,000. */
static void write_rows(const DataSet &data, const char *text, const float *vectors, size_t first,
                       size_t step)
{
    Statement write(text);

    run("BEGIN");
    for (size_t row = first, i = 0; row < data.rows; row += step, i++) {
        must(sdb_stmt_bind_int(write.stmt, 1, int64_t(row)));
        must(sdb_stmt_bind_int(write.stmt, 2, row_tag(row)));
        must(sdb_stmt_bind_blob(write.stmt, 3, vectors + i * data.dimensions, data.vector_bytes()));
        must(sdb_stmt_step(write.stmt));
        sdb_stmt_reset(write.stmt);
        if (i % 1000 == 999) run("COMMIT; BEGIN");
    }
    run("COMMIT");
}

/* The pages of the index, as a fraction of the vectors. */
static double index_size(const DataSet &data)
{
    return index_bytes() / double(data.rows * data.vector_bytes());
}

static void measure_exact(const DataSet &data)
{
    Statement exact("SELECT id FROM items ORDER BY l2_distance(v, ?1) LIMIT 10");

    time_queries(data, "warm-up", 0, ALL_ROWS, 1, exact.search(data));
    time_queries(data, "exact", 0, ALL_ROWS, EXACT_QUERIES, exact.search(data));
}

static void measure_index(const DataSet &data)
{
    Statement tuned("SELECT id FROM items ORDER BY l2_distance(v, ?1, ?2) LIMIT 10");
    Statement plain("SELECT id FROM items ORDER BY l2_distance(v, ?1) LIMIT 10");

    sweep(data, "search", {0.15, 0.2, 0.3, 0.4, 0.5, 0.7, 1, 1.5, 2, 3, 5},
          [&](double effort) { must(sdb_stmt_bind_real(tuned.stmt, 2, effort)); },
          tuned.search(data));
    time_queries(data, "default", 0, ALL_ROWS, SIZE_MAX, plain.search(data));
    for (Truth which : {KEEP_HALF, KEEP_PERCENT, KEEP_BASIS_POINT}) {
        Statement filtered("SELECT id FROM items WHERE tag < " + std::to_string(TAG_LIMITS[which]) +
                           " ORDER BY l2_distance(v, ?1) LIMIT 10");

        time_queries(data, "filter", TAG_LIMITS[which] / 100.0, which,
                     which == KEEP_HALF ? 500 : 100, filtered.search(data));
    }
    const double start = cpu_seconds();

    write_rows(data, "UPDATE items SET tag = ?2, v = ?3 WHERE id = ?1", data.replacements, 1, 2);
    report("updates", 0, double(data.rows / 2) / (cpu_seconds() - start));
    time_queries(data, "warm-up", 0, REPLACED, SIZE_MAX, plain.search(data));
    time_queries(data, "replaced", 0, REPLACED, SIZE_MAX, plain.search(data));
    report("size-replaced", 0, index_size(data));
}

int main(int, char **argv)
{
    const DataSet data(argv[1]);
    const bool is_online = std::string(argv[2]) == "online";
    const std::string index = "CREATE INDEX near ON items USING vector(v)";

    open_database(data, "items.sdb");
    run("CREATE TABLE items(id INTEGER PRIMARY KEY, tag INTEGER, v VECTOR(" +
        std::to_string(data.dimensions) + ")) STRICT");
    double start = cpu_seconds();

    if (is_online) run(index);
    write_rows(data, "INSERT INTO items VALUES (?1, ?2, ?3)", data.base, 0, 1);
    must(sdb_checkpoint(db));
    if (!is_online) {
        measure_exact(data);
        start = cpu_seconds();
        run(index);
        must(sdb_checkpoint(db));
    }
    report("build", 0, cpu_seconds() - start);
    report("size", 0, index_size(data));
    measure_index(data);
    close_database();
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * engine_sdb_formats.cpp: sdb's indexes of 16-bit floats, 8-bit integers and bits, with stored and
 * with derived codes, on at most 100,000 rows.
 *
 * Rounding changes the nearest rows, so recall is counted against sdb's exact scan: a row is a hit
 * if it is no farther than the tenth of that. A measure is named TYPE/CODES/WHAT.
 */
#include <cmath>

#include "bench/models/vector/sdb_client.hpp"

constexpr size_t ROWS_MAX = 100000, QUERIES_MAX = 100;

struct Format {
    std::string type, conversion, distance;
    double element_bytes;
    float scale; /* if not 0, elements are multiplied by it and rounded */
};

static void bind_vector(Statement &to, const DataSet &data, const Format &format, const float *from)
{
    std::vector<float> vector(from, from + data.dimensions);

    if (format.scale)
        for (float &x : vector) x = std::clamp(std::nearbyint(x * format.scale), -128.f, 127.f);
    must(sdb_stmt_bind_blob(to.stmt, 1, vector.data(), data.vector_bytes()));
}

static void write_rows(const DataSet &data, const Format &format, const float *vectors,
                       size_t first, size_t step)
{
    Statement write("REPLACE INTO items VALUES (?2, " + format.conversion + "(?1))");

    run("BEGIN");
    for (size_t row = first, i = 0; row < data.rows; row += step, i++) {
        bind_vector(write, data, format, vectors + i * data.dimensions);
        must(sdb_stmt_bind_int(write.stmt, 2, int64_t(row)));
        must(sdb_stmt_step(write.stmt));
        sdb_stmt_reset(write.stmt);
        if (i % 1000 == 999) run("COMMIT; BEGIN");
    }
    run("COMMIT");
}

/* The K distances of each query. */
static std::vector<double> nearest(const DataSet &data, const Format &format, const char *hint)
{
    Statement query("SELECT " + format.distance + "(v, " + format.conversion +
                    "(?1)) AS d FROM items " + hint + " ORDER BY d LIMIT 10");
    std::vector<double> distances;

    for (size_t q = 0; q < data.query_count; q++) {
        bind_vector(query, data, format, data.queries + q * data.dimensions);
        while (sdb_stmt_step(query.stmt) == SDB_OK)
            distances.push_back(sdb_stmt_real(query.stmt, 0));
        if (distances.size() != (q + 1) * K) die(std::string("too few rows: ") + sdb_errmsg());
        sdb_stmt_reset(query.stmt);
    }
    return distances;
}

static void measure(const DataSet &data, const Format &format, const std::string &codes)
{
    const std::string name = format.type + "/" + codes + "/";
    const double vector_bytes = double(data.rows * data.dimensions) * format.element_bytes;

    open_database(data, format.type + codes + ".sdb");
    run("CREATE TABLE items(id INTEGER PRIMARY KEY, v " + format.type + "(" +
        std::to_string(data.dimensions) + ")) STRICT");
    write_rows(data, format, data.base, 0, 1);
    run("CREATE INDEX near ON items USING vector(v) WITH (codes = " + codes + ")");
    report((name + "size").c_str(), 0, index_bytes() / vector_bytes);
    double start = cpu_seconds();

    write_rows(data, format, data.replacements, 1, 2);
    run("VACUUM");
    report((name + "updates").c_str(), 0, double(data.rows / 2) / (cpu_seconds() - start));
    report((name + "size-replaced").c_str(), 0, index_bytes() / vector_bytes);
    const std::vector<double> exact = nearest(data, format, "NOT INDEXED");

    for (const char *pass : {"first", "cached"}) {
        start = cpu_seconds();
        const std::vector<double> found = nearest(data, format, "");
        const double speed = double(data.query_count) / (cpu_seconds() - start);
        double hits = 0;

        for (size_t i = 0; i < found.size(); i++) hits += found[i] <= exact[i / K * K + K - 1];
        report((name + pass).c_str(), 0, speed, hits / double(found.size()));
    }
    close_database();
}

int main(int, char **argv)
{
    DataSet data(argv[1]);

    data.rows = std::min(data.rows, ROWS_MAX);
    data.query_count = std::min(data.query_count, QUERIES_MAX);
    const float largest = *std::max_element(data.base, data.row(data.rows));

    for (const Format &format : {Format{"HALFVEC", "vector16", "l2_distance", 2, 0},
                                 Format{"INT8VEC", "vector_int8", "l2_distance", 1, 127 / largest},
                                 Format{"BIT", "binary_quantize", "hamming_distance", 0.125, 0}})
        for (const char *codes : {"stored", "derived"}) measure(data, format, codes);
}

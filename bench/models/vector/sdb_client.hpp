/* SPDX-License-Identifier: Apache-2.0 */
/* sdb_client.hpp: the one connection that a program of the vector benchmark has to sdb. */
#ifndef SDB_BENCH_MODELS_VECTOR_SDB_CLIENT_HPP
#define SDB_BENCH_MODELS_VECTOR_SDB_CLIENT_HPP

#include <sdb/sdb.h>
#include <sdb/sql.h>

#include "bench/models/vector/vector_bench.hpp"

inline sdb_db *db;
inline sdb_sql *sql;

inline void must(sdb_status status)
{
    if (status < SDB_OK) die(sdb_errmsg());
}

inline void run(const std::string &text)
{
    must(sdb_sql_exec(sql, text.c_str(), nullptr, nullptr));
}

struct Statement {
    sdb_stmt *stmt;

    explicit Statement(const std::string &text)
    {
        must(sdb_stmt_prepare(sql, text.data(), text.size(), &stmt, nullptr));
    }
    ~Statement() { sdb_stmt_free(stmt); }
    Search search(const DataSet &data)
    {
        return [this, &data](const float *query, std::vector<int64_t> &rows) {
            sdb_status status;

            must(sdb_stmt_bind_blob(stmt, 1, query, data.vector_bytes()));
            while ((status = sdb_stmt_step(stmt)) == SDB_OK) rows.push_back(sdb_stmt_int(stmt, 0));
            must(status);
            sdb_stmt_reset(stmt);
        };
    }
};

inline void open_database(const DataSet &data, const std::string &path)
{
    sdb_options options = SDB_OPTIONS_INIT;

    options.scan_threads = 1;
    options.page_size = PAGE_BYTES;
    options.cache_bytes = data.cache_bytes();
    must(sdb_open(path.c_str(), &options, &db));
    must(sdb_sql_open(db, nullptr, &sql));
}

inline void close_database()
{
    sdb_sql_close(sql);
    must(sdb_close(db));
}

/* The size of the pages of the index `near`. */
inline double index_bytes()
{
    Statement size("SELECT sum(pgsize) FROM dbstat WHERE name = 'near'");

    must(sdb_stmt_step(size.stmt));
    return sdb_stmt_real(size.stmt, 0);
}

#endif

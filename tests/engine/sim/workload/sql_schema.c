/* SPDX-License-Identifier: Apache-2.0 */
/* sql_schema.c: the tables and indexes that a seed chooses from. */
#include <stdio.h>
#include <string.h>

#include "tests/engine/sim/workload/sql_model.h"

#define BODY "'w' || @n || ' " SECRET_TEXT " s' || (@s % 50)"

const struct table sql_tables[TABLE_COUNT] = {
    [TABLE_ITEMS] = {
        "items", CAN_BE_LSM | CAN_UPSERT | CAN_REPLACE | CAN_ALTER | REJECTS_DUPLICATES,
        {"CREATE TABLE @t(id INTEGER PRIMARY KEY, stamp INT NOT NULL, n INT, label TEXT, "
         "body TEXT, geom BLOB, embedding VECTOR(3), padding BLOB) STRICT@x"},
        "id", "@i", "stamp, n, label, body, geom, embedding, padding",
        "@s, @n, @i || '-' || @s, " BODY ", ST_Point(@n, @i % 50), "
        "vector(json_array(@n, @i % 13, @s % 7)), zeroblob(iif((@i + @s) % 211, @n, 20000))",
        "id", "stamp"},
    [TABLE_PAIRS] = {
        "pairs",
        CAN_BE_LSM | CAN_UPSERT | CAN_REPLACE | CAN_ALTER | CAN_REBUILD | REJECTS_DUPLICATES,
        {"CREATE TABLE @t(shard TEXT, id INT, stamp INT, n INT, PRIMARY KEY(shard, id DESC)) "
         "WITHOUT ROWID@x"},
        "shard, id", "'s' || (@i % 5), @i", "stamp, n", "@s, @n", "id", "stamp"},
    [TABLE_TEXTS] = {
        "texts", CAN_REPLACE | CAN_REBUILD | REJECTS_DUPLICATES,
        {"CREATE VIRTUAL TABLE @t USING fts5(stamp UNINDEXED, body)"},
        "rowid", "@i", "stamp, body", "@s, " BODY, "rowid", "stamp"},
    [TABLE_BOXES] = {
        "boxes", CAN_REPLACE | CAN_REBUILD | REJECTS_DUPLICATES,
        {"CREATE VIRTUAL TABLE @t USING rtree(id, x0, x1, y0, y1, +stamp)"},
        "id", "@i", "x0, x1, y0, y1, stamp", "@n, @n + 0.5, @i % 50, @i % 50 + 2, @s",
        "id", "stamp"},
    [TABLE_FACTS] = {
        "facts", CAN_ALTER | CAN_REBUILD,
        {"CREATE TABLE @t(id INTEGER, stamp INTEGER, n INTEGER, body TEXT, share REAL) "
         "ENGINE = COLUMN"},
        "id", "@i", "stamp, n, body, share", "@s, @n, " BODY ", nullif(@n, 3) / 4.0",
        "id", "stamp"},
    [TABLE_SAMPLES] = {
        "samples", CAN_REPLACE | CAN_ALTER | LACKS_DEFAULTS | REJECTS_DUPLICATES,
        {"CREATE TABLE @t(time TIMESTAMP, part TEXT, shard TEXT, id INTEGER, stamp INTEGER, "
         "digest INTEGER) ENGINE = SERIES(partition = '1d')",
         "CREATE VIRTUAL TABLE hourly USING series_rollup(@t, '1h')"},
        "time, part, shard, id",
        "datetime(1700000000 + @i % 4096 * 300, 'unixepoch'), '' || (@i / 4096), "
        "'s' || (@i % 5), @i",
        "stamp, digest", "@s, @d", "id", "stamp"},
    [TABLE_DOCS] = {
        "docs", CAN_REPLACE | CAN_REBUILD | REJECTS_DUPLICATES,
        {"CREATE VIRTUAL TABLE @t USING collection"},
        NULL, NULL, "doc",
        "json_object('_id', @i, 'stamp', @s, 'n', @n, 'tags', json_array(@n, -@s), "
        "'body', " BODY ")",
        "id", "(doc ->> 'stamp')", "doc ->> 'n' = @n AND doc ->> 'body' = " BODY},
    [TABLE_NODES] = {
        "nodes", REJECTS_DUPLICATES, {"CREATE VIRTUAL TABLE @t USING graph"},
        "id", "@i", "labels, properties",
        "json_array('Item', 'L' || @n), json_object('stamp', @s, 'n', @n)",
        "id", "(properties ->> 'stamp')", "properties ->> 'n' = @n", "kind = 'node'"},
    [TABLE_LINKS] = {
        "links", REJECTS_DUPLICATES,
        {"CREATE VIRTUAL TABLE @t USING graph",
         "INSERT INTO @t(id, labels) SELECT value, '[\"Hub\"]' FROM generate_series(1, 10)"},
        "id, type, source, target", "@i, 'LINK', 1 + @i % 5, 6 + @i % 5",
        "properties", "json_object('stamp', @s, 'n', @n)",
        "id", "(properties ->> 'stamp')", "properties ->> 'n' = @n", "kind = 'edge'"},
    [TABLE_NOTES] = {
        "notes", CAN_BE_LSM | CAN_ALTER,
        {"CREATE TABLE @t(id INTEGER PRIMARY KEY AUTOINCREMENT, "
         "item INT UNIQUE REFERENCES items ON DELETE CASCADE, stamp INT) STRICT@x",
         "CREATE TRIGGER on_insert AFTER INSERT ON items BEGIN "
         "INSERT INTO @t(item, stamp) VALUES (new.id, new.stamp); END",
         "CREATE TRIGGER on_update AFTER UPDATE ON items BEGIN "
         "UPDATE @t SET stamp = new.stamp WHERE item = new.id; END",
         "CREATE TRIGGER on_delete AFTER DELETE ON items BEGIN "
         "DELETE FROM @t WHERE item = old.id; END"},
        .id = "item", .stamp = "stamp",
        .is_valid = "id <= (SELECT seq FROM sqlite_sequence WHERE name = 'notes')"},
};

#define ROWS "SELECT @i, @s FROM @t @x WHERE "
#define WINDOW "ST_Intersects(geom, ST_MakeEnvelope(-1, -1, ?1 - 0.5, 60))"
#define NEAREST                                                                                    \
    "SELECT * FROM (SELECT id, stamp FROM items @x "                                               \
    "ORDER BY l2_distance(embedding, json_array(?1, 1, 1)) LIMIT 100000)"
#define DOC_INDEX(name, key)                                                                       \
    .create = "INSERT INTO docs(command, doc) VALUES ('create_index', "                            \
              "'{\"name\": \"" name "\", \"key\": " key "}')",                                     \
    .drop = "INSERT INTO docs(command, doc) VALUES ('drop_index', '" name "')",                    \
    .count = "SELECT count(*) FROM doc_indexes('docs') WHERE name = '" name "'"

const struct access_path access_paths[] = {
    {"items_plain", TABLE_ITEMS, FILTER_N_EQUALS, ROWS "n = ?1", "items(n)"},
    {"items_covering", TABLE_ITEMS, FILTER_N_BELOW, ROWS "n < ?1", "items(n DESC, stamp)"},
    {"items_unique", TABLE_ITEMS, FILTER_ALL, ROWS "label > ''", "items(label)", .is_unique = true},
    {"items_partial", TABLE_ITEMS, FILTER_N_BELOW,
     ROWS "n < 12 AND n < ?1 UNION ALL SELECT id, stamp FROM items WHERE n >= 12 AND n < ?1",
     "items(stamp) WHERE n < 12"},
    {"items_expression", TABLE_ITEMS, FILTER_ID_MODULO_5, ROWS "id % 5 = ?1 % 5", "items(id % 5)"},
    {"items_fulltext", TABLE_ITEMS, FILTER_N_EQUALS, ROWS "body MATCH 'w' || ?1",
     "items USING fulltext(body)", .query_needs_index = true},
    {"items_spatial", TABLE_ITEMS, FILTER_N_BELOW, ROWS WINDOW, "items USING spatial(geom)"},
    {"items_quadtree", TABLE_ITEMS, FILTER_N_BELOW, ROWS WINDOW, "items USING quadtree(geom)"},
    {"items_vector", TABLE_ITEMS, FILTER_ALL, NEAREST, "items USING vector(embedding)"},
    {"items_stored_codes", TABLE_ITEMS, FILTER_ALL, NEAREST,
     "items USING vector(embedding) WITH (codes = 'stored')"},
    {"pairs_plain", TABLE_PAIRS, FILTER_N_EQUALS, ROWS "n = ?1", "pairs(n)"},
    {"pairs_key", TABLE_PAIRS, FILTER_ID_MODULO_5, ROWS "shard = 's' || (?1 % 5)"},
    {"notes_join", TABLE_NOTES, FILTER_N_BELOW,
     "SELECT item, notes.stamp FROM items JOIN notes ON item = items.id WHERE n < ?1"},
    {"texts_match", TABLE_TEXTS, FILTER_N_EQUALS, ROWS "texts MATCH 'w' || ?1 ORDER BY rank"},
    {"boxes_window", TABLE_BOXES, FILTER_N_BELOW, ROWS "x1 < ?1"},
    {"facts_zones", TABLE_FACTS, FILTER_N_BELOW, ROWS "n < ?1 ORDER BY body"},
    {"samples_tag", TABLE_SAMPLES, FILTER_ID_MODULO_5, ROWS "shard = 's' || (?1 % 5)"},
    {"samples_summary", TABLE_SAMPLES, FILTER_ALL,
     "SELECT part, sum(digest), NULL FROM samples GROUP BY part"},
    {"samples_rollup", TABLE_SAMPLES, FILTER_ALL,
     "SELECT part, sum(digest_sum), NULL FROM hourly GROUP BY part"},
    {"docs_plain", TABLE_DOCS, FILTER_N_BELOW,
     "SELECT @i, @s FROM docs(json_object('n', json_object('$lt', ?1)))",
     DOC_INDEX("plain", "{\"n\": 1}")},
    {"docs_multikey", TABLE_DOCS, FILTER_N_EQUALS,
     "SELECT @i, @s FROM docs(json_object('tags', ?1))", DOC_INDEX("multikey", "{\"tags\": 1}")},
    {"docs_text", TABLE_DOCS, FILTER_N_EQUALS,
     "SELECT @i, @s FROM docs(json_object('$text', json_object('$search', 'w' || ?1)))",
     .query_needs_index = true, DOC_INDEX("text", "{\"body\": \"text\"}")},
    {"nodes_label", TABLE_NODES, FILTER_N_EQUALS,
     "SELECT @i, @s FROM graph_nodes('nodes', 'L' || ?1)"},
    {"nodes_property", TABLE_NODES, FILTER_N_EQUALS,
     "SELECT * FROM cypher('MATCH (v:Item {n: $k}) RETURN id(v) AS id, v.stamp AS stamp', "
     "json_object('k', ?1), 'nodes')",
     .create = "INSERT INTO nodes(kind, properties) VALUES "
               "('index', '{\"label\": \"Item\", \"key\": \"n\"}')",
     .drop = "DELETE FROM nodes WHERE kind = 'index'",
     .count = "SELECT count(*) FROM nodes WHERE kind = 'index'"},
    {"links_out", TABLE_LINKS, FILTER_ID_MODULO_5,
     "SELECT @i, @s FROM graph_edges('links') WHERE source = 1 + ?1 % 5"},
    {"links_in", TABLE_LINKS, FILTER_ID_MODULO_5,
     "SELECT @i, @s FROM graph_edges('links') WHERE target = 6 + ?1 % 5"},
    {0}};

/* ---- templates ---- */

static const char *replacement(const struct placeholders *with, char letter)
{
    _Static_assert(N_VALUES == 23 && PARTITION_IDS == 4096, "the templates have these numbers");
    switch (letter) {
    case 'i': return with->id;
    case 's': return with->stamp;
    case 't': return with->table;
    case 'x': return with->extra ? with->extra : "";
    case 'n': return "((@i * 31 + @s * 17) % 23)";
    case 'd': return "((@i * @i + 1) * (@s * 31 + 7) % 1000003 + 4294967296)";
    default: sim_fail("there is no placeholder @%c", letter);
    }
}

/* NOLINTNEXTLINE(misc-no-recursion): @n and @d contain other placeholders, which contain none */
void expand(struct statement *statement, const struct placeholders *with, const char *template)
{
    while (*template) {
        const size_t used = strlen(statement->text), size = strcspn(template, "@");

        if (used + size >= SQL_TEXT_MAX) sim_fail("a statement is too long: %s", statement->text);
        (void)snprintf(statement->text + used, size + 1, "%s", template);
        template += size;
        if (!*template) break;
        expand(statement, with, replacement(with, template[1]));
        template += 2;
    }
}

struct placeholders placeholders_of(const struct table *table)
{
    return (struct placeholders){table->id, table->stamp, table->name};
}

/* ---- the mix ---- */

bool sql_is_chosen(void)
{
    return sim_flag("sql", 33);
}

static bool has_flag(const char *prefix, const char *name, unsigned percent)
{
    char knob[40];

    (void)snprintf(knob, sizeof knob, "%s_%s", prefix, name);
    return sim_flag(knob, percent);
}

static bool is_index(const struct access_path *path)
{
    return path->definition || path->create;
}

bool path_is_chosen(const struct sql_model *model, const struct access_path *path)
{
    if (!model->has_table[path->table]) return false;
    return !is_index(path) || has_flag("index", path->name, 40);
}

enum table_number choose_table(const struct sql_model *model, unsigned abilities)
{
    enum table_number chosen = TABLE_COUNT;
    uint64_t count = 0;

    for (enum table_number t = 0; t < TABLE_COUNT; t++)
        if (model->has_table[t] && !(abilities & ~sql_tables[t].abilities) && sim_one_in(++count))
            chosen = t;
    return chosen;
}

const struct access_path *choose_path(const struct sql_model *model, bool must_be_index)
{
    const struct access_path *chosen = NULL;
    uint64_t count = 0;

    for (const struct access_path *p = access_paths; p->name; p++)
        if (path_is_chosen(model, p) && (!must_be_index || is_index(p)) && sim_one_in(++count))
            chosen = p;
    return chosen;
}

bool connect_to_tables(struct connection *connection)
{
    const sdb_sql_options options = connection_options(connection->client);

    if (connection->sql) return true;
    if (!connection_open(connection, &options)) return false;
    /* Without recursive triggers, REPLACE does not fire the trigger for the row that it deletes. */
    if (run_sql(connection, "PRAGMA recursive_triggers = ON") == SDB_OK &&
        run_sql(connection, "PRAGMA foreign_keys = %d", sim_flag("foreign_keys", 30)) == SDB_OK)
        return true;
    connection_close(connection);
    return false;
}

/* ---- definitions ---- */

bool create_table(struct connection *connection, const struct table *table, const char *name)
{
    const bool is_lsm = (table->abilities & CAN_BE_LSM) && keyspace_is_lsm(table->name);
    const struct placeholders with = {.table = name, .extra = is_lsm ? ", ENGINE = LSM" : ""};

    for (const char *const *template = table->create; *template; template++) {
        struct statement statement = {0};

        expand(&statement, &with, *template);
        if (run_statement(connection, &statement) != SDB_OK) return false;
    }
    return true;
}

bool create_index(struct connection *connection, const struct access_path *path)
{
    if (path->create) return run_sql(connection, "%s", path->create) == SDB_OK;
    return !path->definition ||
           run_sql(connection, "CREATE %sINDEX IF NOT EXISTS %s ON %s",
                   path->is_unique ? "UNIQUE " : "", path->name, path->definition) == SDB_OK;
}

static void choose_tables(struct sql_model *model)
{
    bool has_any = false;

    for (enum table_number t = TABLE_ITEMS + 1; t < TABLE_COUNT; t++) {
        model->has_table[t] = has_flag("table", sql_tables[t].name, 20);
        has_any |= model->has_table[t];
    }
    model->has_table[TABLE_ITEMS] =
        has_flag("table", "items", 50) || !has_any || model->has_table[TABLE_NOTES];
}

void *create_sql_model(struct client *client)
{
    struct sql_model *model = sim_allocate(sizeof *model);
    struct connection connection = {client};
    bool is_ok = connect_to_tables(&connection) && run_sql(&connection, "BEGIN") == SDB_OK &&
                 run_sql(&connection, "CREATE TABLE fences(id INTEGER PRIMARY KEY, n)") == SDB_OK;

    model->row_count = (unsigned)sim_knob_scale("sql_rows", 4, 400);
    choose_tables(model);
    for (enum table_number t = 0; is_ok && t < TABLE_COUNT; t++)
        is_ok = !model->has_table[t] ||
                create_table(&connection, &sql_tables[t], sql_tables[t].name);
    for (const struct access_path *p = access_paths; is_ok && p->name; p++)
        is_ok = !path_is_chosen(model, p) || create_index(&connection, p);
    /* The foreign key then does the trigger's work. */
    if (is_ok && sim_flag("foreign_keys", 30))
        is_ok = run_sql(&connection, "DROP TRIGGER IF EXISTS on_delete") == SDB_OK;
    if (!is_ok || run_sql(&connection, "COMMIT") != SDB_OK)
        sim_fail("without any fault, the tables cannot be created: %s", sdb_errmsg());
    connection_close(&connection);
    return model;
}

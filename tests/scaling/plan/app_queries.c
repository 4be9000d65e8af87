/* SPDX-License-Identifier: Apache-2.0 */
/*
 * app_queries.c: random application-like schemas, data and queries (app_queries.h).
 *
 * Tables `a`, `b` and `c` are large and `s` is small. All have the same columns, but each has its
 * own primary key, value distributions and indexes. Queries are templates in the style of ORMs and
 * reports, in which these placeholders are filled at random:
 *
 *     @T  a large table     @V  a table or a view     @Px @Qx  one predicate on alias x, or several
 *     @Jxy  a join condition that finds x by y        @Kx  a sort key, the same in a whole query
 *     @D  a direction, likewise     @L  a LIMIT       @A  min or max
 *     $i $r $s $k $t $n $l $f       a literal or a parameter to compare with id, ref, state, kind,
 *                                   at, name, lower(name) or score
 */
#include "tests/scaling/plan/app_queries.h"

#include <string.h>

#include "tests/sql/random_text.h"

#define COUNT(list) ((unsigned)(sizeof(list) / sizeof *(list)))
#define PICK(list) (list)[dice(COUNT(list))]

enum { SMALL_ROWS = 12 };

static unsigned table_rows;

/* ---- schemas ------------------------------------------------------------------------------ */

/* Column values, over the row number i, the row count n, and a permutation h of the row numbers. */
static const char *const refs[] = {
    "h / 8 + 1", "i / 8 + 1", "h % 40 + 1", "iif(h % 20 = 0, h / 40 + 1, NULL)",
    "iif(h % 4 = 0, h / 8 + 1, 0)", "n / (h + 1)"};
static const char *const states[] = {
    "iif(i > n - 15, 'new', 'done')", "iif(h < 10, 'new', iif(h < 30, 'retry', 'done'))",
    "iif(i > n - n / 40, 'new', iif(h % 2, 'done', 'archived'))", "iif(h < 10, 'retry', 'new')"};
static const char *const kinds[] = {"h % 10", "i * 10 / n", "iif(h < 20, h % 10, 0)", "h % 100"};
static const char *const times[] = {"i * 10", "h * 10", "i / 4 * 40"};
static const char *const scores[] = {"h / 4.0", "iif(h % 10 = 0, h / 4.0, NULL)"};

static const char *const indexes[] = {
    "(ref)", "(ref, at)", "(ref, at DESC)", "(ref, state)", "(state)", "(state, at)",
    "(state, kind)", "(kind)", "(kind, score DESC)", "(at)", "(at, name)", "(name)",
    "(name COLLATE NOCASE)", "(lower(name))", "(kind, lower(name))", "(score)", "(at / 100)",
    "(at) WHERE state = 'new'", "(ref) WHERE ref IS NOT NULL"};

static void add_table(const char *name, unsigned rows)
{
    const unsigned key = dice(6);

    add("CREATE TABLE %s(id %s, ref INT, state TEXT NOT NULL, kind INT, at INT, name TEXT%s, "
        "score REAL, note)%s;\n",
        name, key == 0 ? "INT NOT NULL UNIQUE" : "INTEGER PRIMARY KEY",
        dice(4) ? "" : " COLLATE NOCASE", key == 1 ? " WITHOUT ROWID" : "");
    add("WITH RECURSIVE r(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM r WHERE i < %u) "
        "INSERT INTO %s SELECT i, %s, ", rows, name, PICK(refs));
    add("%s, ", PICK(states));
    add("%s, ", PICK(kinds));
    add("%s, iif(h %% 2, 'Name', 'name') || h, ", PICK(times));
    add("%s, CASE h %% 4 WHEN 0 THEN h WHEN 1 THEN '' || h WHEN 2 THEN h + 0.5 END "
        "FROM (SELECT i, %u AS n, i * 7919 %% %u AS h FROM r);\n",
        PICK(scores), table_rows, table_rows);
    for (unsigned i = 0; rows > SMALL_ROWS && i < COUNT(indexes); i++)
        if (dice(3) == 0) add("CREATE INDEX %s_%u ON %s%s;\n", name, i, name, indexes[i]);
}

const char *workload_schema(uint64_t seed, unsigned rows)
{
    shake(seed, 0);
    size = 0;
    table_rows = rows;
    add_table("a", rows);
    add_table("b", rows);
    add_table("c", rows);
    add_table("s", SMALL_ROWS);
    add("CREATE VIEW united AS SELECT id, ref, state, kind, at, name COLLATE BINARY AS name, "
        "score, note FROM a UNION ALL SELECT id, ref, state, kind, at, name COLLATE BINARY, score, "
        "note FROM b;\n"
        "CREATE VIEW tagged AS SELECT 'b' AS tag, id, ref, at FROM b UNION ALL "
        "SELECT 'c', id, ref, at FROM c WHERE kind <> 3;\n"
        "CREATE VIEW filtered AS SELECT * FROM b WHERE kind <> 3;\n"
        "CREATE VIEW joined AS SELECT c.id, c.ref, c.state, a.kind, c.at, a.name, c.score, c.note "
        "FROM c JOIN a ON a.id = c.ref;\n"
        "CREATE VIEW totals AS SELECT ref, count(*) AS n, max(at) AS at FROM b GROUP BY ref;\n"
        "CREATE VIEW ranked AS SELECT id, ref, at, "
        "row_number() OVER (PARTITION BY ref ORDER BY at DESC, id) AS place FROM c;\n");
    if (dice(2)) add("ANALYZE;\n");
    return text;
}

/* ---- queries ------------------------------------------------------------------------------ */

/* `#` stands for the alias. */
static const char *const predicates[] = {
    "#.id = $i", "#.id IN ($i, $i, $i)", "#.id > $i", "#.id BETWEEN $i AND $i", "#.ref = $r",
    "#.ref = $r", "#.ref IN ($r, $r)", "#.ref IS NULL", "#.ref IS $r", "#.state = $s",
    "#.state = $s", "#.state IN ($s, $s)", "#.state = 'new'", "#.state <> $s", "#.kind = $k",
    "#.kind IN ($k, $k)", "#.at > $t", "#.at < $t", "#.at >= $t + 10", "#.at BETWEEN $t AND $t",
    "#.at / 100 = $k", "#.name = $n", "#.name IN ($n, $n)", "#.name COLLATE NOCASE = $n",
    "#.name = $n COLLATE NOCASE", "#.name COLLATE NOCASE IN ($n, $n)", "lower(#.name) = $l",
    "lower(#.name) IN ($l, $l)", "lower(#.name) = lower($n)", "#.name LIKE 'name12%'",
    "#.name GLOB 'Name77*'", "#.score > $f", "#.score IS NOT NULL", "#.note = $i",
    "(#.ref = $r OR #.name = $n)", "(#.id = $i OR #.state = $s)", "(#.ref = $r OR #.ref IS NULL)",
    "(#.kind = $k OR #.at > $t)", "(#.state = $s OR #.state = $s)",
    "(#.ref = $r AND #.at > $t OR #.ref = $r AND #.state = $s)", "(#.at, #.id) > ($t, $i)",
    "(#.ref, #.at) < ($r, $t)", "(#.state, #.kind) = ($s, $k)",
    "(#.ref, #.state) IN (VALUES ($r, $s), ($r, $s))", "unlikely(#.state = $s)",
    "#.ref IN (SELECT id FROM s)", "#.id IN (SELECT z.ref FROM @T z WHERE z.id < 9)",
    "#.ref IN (SELECT z.id FROM @T z WHERE z.name = $n)",
    "(#.id = $i OR #.ref IN (SELECT id FROM s WHERE id < 3))",
    "#.ref = (SELECT ref FROM s WHERE id = 3)", "#.at > (SELECT max(at) - 50 FROM @T)",
    "#.state = (SELECT 'new' FROM s)", "#.id NOT IN (SELECT id FROM s)"};

/* `#` is the table that is searched and `%` the other one. */
static const char *const joins[] = {
    "#.id = %.ref", "#.id = %.ref", "#.ref = %.id", "#.ref = %.id", "#.id = %.id",
    "#.name = %.name", "#.name COLLATE NOCASE = %.name", "lower(#.name) = lower(%.name)",
    "(#.id = %.ref OR #.ref = %.id)", "(#.id = %.id OR #.name = %.name)",
    "#.id IN (%.id, %.ref)", "#.ref IN (%.id, %.id + 1)", "#.ref = %.id AND #.at > %.at",
    "#.ref = %.id AND #.state IN ($s, $s)", "#.at BETWEEN %.at AND %.at + 30",
    "#.id IN (SELECT z.ref FROM @T z WHERE z.id = %.id)", "#.ref IS %.id",
    "#.id = %.note", "#.ref = %.id AND (#.state = $s OR #.kind = $k)"};

static const char *const keys[] = {"#.id", "#.id", "#.at", "#.at", "#.ref", "#.score", "#.kind",
                                   "#.name", "#.name COLLATE NOCASE", "lower(#.name)", "#.state"};
static const char *const limits[] = {"LIMIT 1", "LIMIT 10", "LIMIT 21", "LIMIT 5 OFFSET 20",
                                     "LIMIT $c", "LIMIT $c OFFSET $c"};
static const char *const tables[] = {"a", "b", "c"};
static const char *const relations[] = {"a", "b", "c", "a", "b", "c", "united", "united",
                                        "filtered", "joined"};

static const struct shape {
    enum agreement agreement;
    const char *text;
} shapes[] = {
    /* Filters and pages */
    {SAME_SET, "SELECT x.* FROM @V x WHERE @Qx"},
    {SAME_SET, "SELECT x.id, x.note FROM @V x WHERE @Px"},
    {SAME_SET, "SELECT count(*), sum(x.kind) FROM @V x WHERE @Qx"},
    {SAME_COUNT, "SELECT x.note FROM @V x WHERE @Qx @L"},
    {SAME_SET, "SELECT EXISTS (SELECT 1 FROM @V x WHERE @Qx)"},
    {SAME_SEQUENCE, "SELECT x.* FROM @T x WHERE @Qx ORDER BY @Kx @D, x.id @D @L"},
    {SAME_SEQUENCE, "SELECT x.* FROM @T x WHERE @Px ORDER BY x.id @D @L"},
    {SAME_SEQUENCE, "SELECT x.* FROM @T x WHERE @Px AND x.id > $i ORDER BY x.id @L"},
    {SAME_SEQUENCE, "SELECT x.* FROM @T x ORDER BY @Kx @D, x.id @L"},
    {SAME_SEQUENCE, "SELECT @Kx FROM @V x ORDER BY 1 @D @L"},
    {SAME_SEQUENCE, "SELECT @Kx FROM @V x WHERE @Px ORDER BY 1 @D @L"},
    {SAME_SEQUENCE, "SELECT @Kx FROM @T x WHERE @Px ORDER BY 1 @D NULLS LAST @L"},
    {SAME_SET, "SELECT count(*) FROM (SELECT x.id FROM @V x WHERE @Px @L)"},
    {SAME_SET, "WITH found AS (SELECT * FROM @T x WHERE @Px) SELECT y.id FROM found y WHERE @Py"},
    /* Extremes, groups and DISTINCT */
    {SAME_SET, "SELECT @A(@Kx) FROM @V x"},
    {SAME_SET, "SELECT @A(@Kx) FROM @V x WHERE @Qx"},
    {SAME_SET, "SELECT @A(x.id), x.note FROM @T x WHERE @Px"},
    {SAME_SET, "SELECT min(@Kx) FROM @T x UNION ALL SELECT max(@Kx) FROM @T x"},
    {SAME_SET, "SELECT @A(x.at) FROM @T x JOIN @T y ON y.id = x.ref"},
    {SAME_SEQUENCE, "SELECT @Kx, count(*) FROM @T x GROUP BY 1 ORDER BY 1 @D @L"},
    {SAME_SEQUENCE, "SELECT @Kx, max(x.at) FROM @T x WHERE @Px GROUP BY 1 ORDER BY 1 @D @L"},
    {SAME_SEQUENCE, "SELECT x.ref, sum(x.at) FROM @T x GROUP BY x.ref HAVING count(*) > 1 "
                    "ORDER BY x.ref @D @L"},
    {SAME_COUNT, "SELECT @Kx, sum(x.at) FROM @T x GROUP BY 1 @L"},
    {SAME_SEQUENCE, "SELECT x.id, x.name, count(y.id) FROM @T x LEFT JOIN @T y ON @Jyx "
                    "GROUP BY x.id, x.name ORDER BY x.id @D @L"},
    {SAME_SET, "SELECT x.id, count(y.id) FROM @T x LEFT JOIN @T y ON @Jyx WHERE @Px GROUP BY x.id"},
    {SAME_SET, "SELECT DISTINCT @Kx FROM @T x"},
    {SAME_SEQUENCE, "SELECT DISTINCT @Kx FROM @T x WHERE @Px ORDER BY 1 @D @L"},
    {SAME_SEQUENCE, "SELECT DISTINCT x.* FROM @T x JOIN @T y ON @Jyx ORDER BY x.id @D @L"},
    /* Joins */
    {SAME_SET, "SELECT x.id, y.id, y.note FROM s x JOIN @V y ON @Jyx"},
    {SAME_SET, "SELECT x.id, y.id, y.note FROM s x LEFT JOIN @V y ON @Jyx"},
    {SAME_SET, "SELECT x.id, y.note FROM @T x JOIN @V y ON @Jyx WHERE @Px"},
    {SAME_SET, "SELECT x.id, y.note FROM @T x LEFT JOIN @V y ON @Jyx WHERE @Qx"},
    {SAME_SET, "SELECT x.id, y.note FROM @T x LEFT JOIN @T y ON @Jyx AND @Py WHERE @Px"},
    {SAME_SET, "SELECT x.note, y.note FROM @T x JOIN @T y ON @Jyx WHERE @Px AND @Py"},
    {SAME_SET, "SELECT x.id FROM @T x LEFT JOIN @T y ON @Jyx WHERE @Px AND y.id IS NULL"},
    {SAME_SET, "SELECT x.id, y.id, w.note FROM @T x JOIN @T y ON @Jyx JOIN @T w ON w.id = y.ref "
               "WHERE @Pw"},
    {SAME_SET, "SELECT x.id, y.id, w.id FROM @T x JOIN @T y ON y.id = x.ref LEFT JOIN @T w ON @Jwy "
               "WHERE @Px"},
    {SAME_SEQUENCE, "SELECT x.id, y.name FROM @T x JOIN @T y ON y.id = x.ref "
                    "ORDER BY @Kx @D, x.id @D @L"},
    {SAME_SEQUENCE, "SELECT x.id, y.name FROM @T x LEFT JOIN @T y ON y.id = x.ref WHERE @Px "
                    "ORDER BY @Kx @D, x.id @D @L"},
    {SAME_SEQUENCE, "SELECT x.id, y.name FROM @T x JOIN @T y ON y.id = x.ref WHERE @Py "
                    "ORDER BY x.at @D, x.id @D @L"},
    {SAME_COUNT, "SELECT x.id, y.note FROM @T x JOIN @T y ON @Jyx @L"},
    /* Correlated subqueries, and the latest row per key */
    {SAME_SET, "SELECT x.id, (SELECT count(*) FROM @V y WHERE @Jyx) FROM s x"},
    {SAME_SET, "SELECT x.id, (SELECT @A(y.at) FROM @T y WHERE @Jyx) FROM @T x WHERE @Px"},
    {SAME_SET, "SELECT (SELECT y.at FROM @V y WHERE y.ref = x.id ORDER BY y.at @D LIMIT 1) "
               "FROM s x"},
    {SAME_SET, "SELECT (SELECT y.id FROM @T y WHERE @Jyx ORDER BY y.id @D) FROM @T x WHERE @Px"},
    {SAME_SET, "SELECT (SELECT sum(w.at) FROM @T y JOIN @T w ON w.id = y.ref WHERE @Jyx) FROM s x"},
    {SAME_SET, "SELECT x.id FROM @T x WHERE @Px AND EXISTS (SELECT 1 FROM @V y WHERE @Jyx)"},
    {SAME_SET, "SELECT x.id FROM s x WHERE NOT EXISTS (SELECT 1 FROM @T y WHERE @Jyx AND @Py)"},
    {SAME_SET, "SELECT x.id FROM b x WHERE @Px AND "
               "x.at = (SELECT max(y.at) FROM b y WHERE y.ref = x.ref)"},
    {SAME_SET, "SELECT x.id FROM c x WHERE @Px AND "
               "NOT EXISTS (SELECT 1 FROM c y WHERE y.ref = x.ref AND y.at > x.at)"},
    {SAME_SET, "SELECT x.id, y.note FROM s x JOIN b y ON y.id = "
               "(SELECT w.id FROM b w WHERE w.ref = x.id ORDER BY w.at DESC, w.id DESC LIMIT 1)"},
    {SAME_SEQUENCE, "SELECT x.id, (SELECT count(*) FROM @T y WHERE @Jyx) FROM @T x "
                    "ORDER BY x.id @D @L"},
    {SAME_SEQUENCE, "SELECT x.id FROM @T x WHERE EXISTS (SELECT 1 FROM @T y WHERE @Jyx) "
                    "ORDER BY x.id @D @L"},
    {SAME_SET, "SELECT x.note FROM @V x WHERE x.id IN (SELECT y.ref FROM @T y WHERE @Py)"},
    {SAME_SET, "WITH RECURSIVE tree(id, depth) AS (SELECT $i, 0 UNION SELECT x.id, depth + 1 "
               "FROM @T x JOIN tree ON x.ref = tree.id WHERE depth < 2) SELECT * FROM tree"},
    /* Compounds, grouped views and windows */
    {SAME_SET, "SELECT x.id FROM @T x WHERE @Px UNION SELECT y.ref FROM @T y WHERE @Py"},
    {SAME_SEQUENCE, "SELECT x.at FROM @T x UNION ALL SELECT y.at FROM @T y ORDER BY 1 @D @L"},
    {SAME_SEQUENCE, "SELECT tag, id FROM tagged WHERE tag = 'c' AND id > $i ORDER BY id @D @L"},
    {SAME_SEQUENCE, "SELECT * FROM tagged WHERE ref = $r ORDER BY at @D, id, tag @L"},
    {SAME_SET, "SELECT * FROM totals WHERE ref IN ($r, $r) OR ref = $r"},
    {SAME_SET, "SELECT x.id, t.n FROM @T x JOIN totals t ON t.ref = x.id WHERE x.id = $r"},
    {SAME_SET, "SELECT x.id, t.n FROM @T x LEFT JOIN totals t ON t.ref = x.id WHERE @Px"},
    {SAME_SEQUENCE, "SELECT * FROM totals ORDER BY ref @D @L"},
    {SAME_SET, "SELECT id FROM ranked WHERE ref = $r AND place = 1"},
    {SAME_SEQUENCE, "SELECT x.id, lag(x.at) OVER w, lead(x.at, 2) OVER w FROM @T x "
                    "WINDOW w AS (ORDER BY x.id @D) ORDER BY x.id @D @L"},
    {SAME_SEQUENCE, "SELECT @Kx, rank() OVER w, sum(x.kind) OVER w FROM @T x WHERE @Px "
                    "WINDOW w AS (ORDER BY @Kx @D) ORDER BY 1 @D @L"},
    {SAME_SEQUENCE, "SELECT x.id, sum(x.kind) OVER (ORDER BY x.at @D, x.id @D ROWS BETWEEN 2 "
                    "PRECEDING AND 3 FOLLOWING) FROM @T x ORDER BY x.at @D, x.id @D @L"},
    {SAME_SEQUENCE, "SELECT x.id, count(*) OVER (PARTITION BY x.ref) FROM @T x "
                    "ORDER BY x.ref, x.id @L"},
    {SAME_COUNT, "SELECT row_number() OVER (PARTITION BY x.ref ORDER BY x.at) FROM @T x @L"},
    /* Changes */
    {SAME_SET, "DELETE FROM @T AS x WHERE @Qx RETURNING id"},
    {SAME_SET, "UPDATE @T AS x SET note = 1 WHERE @Qx RETURNING id"},
    {SAME_SET, "UPDATE a SET state = 'done' WHERE id IN "
               "(SELECT x.id FROM a x WHERE @Px ORDER BY x.at, x.id @L) RETURNING id"},
    {SAME_SET, "UPDATE a AS x SET note = (SELECT count(*) FROM b y WHERE @Jyx) WHERE @Px "
               "RETURNING id, note"},
    {SAME_SET, "UPDATE @T AS y SET note = 1 FROM s x WHERE @Jyx RETURNING id"}};

struct expansion {
    struct query *query;
    const char *key, *direction;
    bool binds;
};

/* A number up to `max`, mostly near one of the ends: programs ask for recent or early rows. */
static int64_t near_an_end(unsigned max)
{
    const unsigned way = dice(4), distance = dice(max / 200 + 1);

    return way == 0 ? dice(max) : way == 1 ? distance : max - distance;
}

static void draw_value(struct parameter *p)
{
    static const char *const words[] = {"new", "new", "done", "retry", "failed"};
    const char *name = p->domain == 'n' && dice(2) ? "Name" : "name";

    p->text[0] = '\0';
    switch (p->domain) {
    case 'i': p->number = near_an_end(table_rows); break;
    case 'r': p->number = dice(dice(2) ? 12 : table_rows / 8); break;
    case 'k': p->number = dice(12); break;
    case 't': p->number = near_an_end(table_rows * 10); break;
    case 'f': p->number = near_an_end(table_rows / 4); break;
    case 'c': p->number = 1 + dice(20); break;
    case 's': (void)snprintf(p->text, sizeof p->text, "%s", PICK(words)); break;
    default: (void)snprintf(p->text, sizeof p->text, "%s%u", name, dice(table_rows));
    }
}

static void add_value(struct expansion *e, char domain)
{
    struct parameter p = {.domain = domain};

    draw_value(&p);
    if (e->binds && e->query->param_count < QUERY_PARAMS) {
        e->query->params[e->query->param_count++] = p;
        add("?");
    } else if (p.text[0]) {
        add("'%s'", p.text);
    } else {
        add("%lld", (long long)p.number);
    }
}

static void expand(struct expansion *e, const char *from, char alias, char other);

/* Expands the placeholder whose letter is at `at`. Returns its last character. */
static const char *expand_placeholder(struct expansion *e, const char *at)
{
    switch (*at) {
    case 'T': add("%s", PICK(tables)); return at;
    case 'V': add("%s", PICK(relations)); return at;
    case 'D': add("%s", e->direction); return at;
    case 'A': add("%s", dice(2) ? "min" : "max"); return at;
    case 'L': expand(e, PICK(limits), 0, 0); return at;
    case 'K': expand(e, e->key, at[1], 0); return at + 1;
    case 'J': expand(e, PICK(joins), at[1], at[2]); return at + 2;
    default:
        for (unsigned more = *at == 'Q' ? dice(3) : 0; more; more--) {
            expand(e, PICK(predicates), at[1], 0);
            add(" AND ");
        }
        expand(e, PICK(predicates), at[1], 0);
        return at + 1;
    }
}

static void expand(struct expansion *e, const char *from, char alias, char other)
{
    for (; *from; from++) {
        if (*from == '@')
            from = expand_placeholder(e, from + 1);
        else if (*from == '$')
            add_value(e, *++from);
        else
            add("%c", *from == '#' ? alias : *from == '%' && other ? other : *from);
    }
}

void workload_query(uint64_t seed, unsigned number, struct query *out)
{
    struct expansion e = {.query = out};

    shake(seed, number + 1);
    size = 0;
    out->shape = number % COUNT(shapes);
    out->agreement = shapes[out->shape].agreement;
    out->writes = strstr(shapes[out->shape].text, "RETURNING") != NULL;
    out->param_count = 0;
    e.key = PICK(keys);
    e.direction = dice(2) ? "ASC" : "DESC";
    e.binds = dice(2);
    expand(&e, shapes[out->shape].text, 0, 0);
    (void)snprintf(out->text, sizeof out->text, "%.*s", QUERY_BYTES - 1, text);
}

void workload_rebind(struct query *query)
{
    for (unsigned i = 0; i < query->param_count; i++) draw_value(&query->params[i]);
}

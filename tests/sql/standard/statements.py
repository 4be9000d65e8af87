# SPDX-License-Identifier: Apache-2.0
"""The rules of whole statements, in the notation of expressions.py. $ is the table or view."""

# An argument that fails for the rows that FILTER rejects. DuckDB would compute it for them.
_CAST = "⟦(CASE WHEN id % 3 = 0 THEN 'x' ELSE id::TEXT END)::BIGINT¦id⟧) FILTER (WHERE id % 3 > 0)"
_SUM = "⟦id + 9223372036854775802 - 9223372036854775802¦id⟧) FILTER (WHERE id < 6«?: AND {b}»)"
AGGREGATES = [
    "count(*)", "count({A})", "{min|max}({A})", "sum({n})", "sum({p})", "sum({r})",
    "avg({n})", "avg({p})", "avg({r})", "sum({q})", "sum({n}) FILTER (WHERE {b})",
    "count(*) FILTER (WHERE {b})", "{sum|max|count}(" + _CAST, "{sum|min}(" + _SUM]
_OTHER_AGGREGATES = [
    "count(DISTINCT {A})", "sum(DISTINCT {n})", "sum(DISTINCT {p})", "{bool_and|bool_or}({b})",
    "bit_{and|or|xor}({n})", "{stddev_pop|var_samp}({n.})", "median({n})", "median({r})",
    "median({p})", "median({ts})", "quantile_disc({S}, {0.25|0.5|0.9})", "quantile_cont({r}, 0.25)",
    "covar_pop({n.}, {r.})", "{arg_min|arg_max}({A}, id)",
    "{first|last|any_value}({A} ORDER BY id{| DESC})", "string_agg({s}, '{,|}' ORDER BY id)",
    "list({E} ORDER BY id)", "list({ts} ORDER BY id)", "list({ln} ORDER BY id DESC)",
    "list_sort(list(DISTINCT {n}))", "list({st} ORDER BY id) FILTER (WHERE {b})",
    "{count|sum}(DISTINCT " + _SUM, "list({n} ORDER BY " + _CAST]
_WINDOWS = [
    "{row_number|rank}() OVER (PARTITION BY {A} ORDER BY {B}, id)",
    "{rank|dense_rank|percent_rank|cume_dist}() OVER (ORDER BY {A}{| DESC| NULLS FIRST})",
    "{lag|lead}({A}) OVER (ORDER BY id)", "{lag|lead}({N}, 2, {N.}) OVER (ORDER BY id)",
    "{first_value|last_value|min|max}({A}) OVER (ORDER BY id ROWS BETWEEN 2 PRECEDING AND "
    "{CURRENT ROW|1 FOLLOWING|1 PRECEDING})", "ntile(3) OVER (ORDER BY {A}, id)",
    "{sum|avg}({p}) OVER (PARTITION BY {A} ORDER BY id)", "sum({n}) OVER (ORDER BY {A})",
    "count(*) OVER (ORDER BY {ts.} RANGE INTERVAL 30 DAY PRECEDING)",
    "sum({n}) OVER (ORDER BY {n.} RANGE BETWEEN 2 PRECEDING AND 7 FOLLOWING)",
    "list({n}) OVER (ORDER BY id ROWS 1 PRECEDING)",
    *("{sum|max}(" + call + " OVER ({|ORDER BY id ROWS 2 PRECEDING})" for call in (_CAST, _SUM))]
# An expression that can fail is alone in its statement, so both engines evaluate it for each row.
_FALLIBLE = [
    "{s.}::{BIGINT|DOUBLE|DECIMAL(4,1)|BOOLEAN|DATE|TIME|UUID|BIGINT[]}",
    "{n.}::{TINYINT|UTINYINT}", "{p.}::DECIMAL(3,1)", "{q.}::DECIMAL(4,2)",
    "{n.}::BIGINT * 92233720368547758", "9223372036854775800 + {n.}::BIGINT",
    "{sqrt|ln|log10}({r.})", "{ls.}::BIGINT[]", "{ln.}::TINYINT[]", "make_date(2023, 2, {n.})",
    "strptime({s.}, '%d')", "{d.} + {d.}", "{d.} {<|>=} id", "{tm.} < {d.}", "{ln.} + {n.}",
    "{u.} * 2", "{i.} > id", "{n.} {=} 'x'", "{d.} > 'x1'", "(SELECT {A.} FROM $ WHERE id < 3)"]
_REALS = ["{n} / nullif({n}, 0)", "{p} / nullif({p}, 0)", "{r} / nullif({q}, 0)", "list_avg({ln})",
          "sqrt(abs({r}))", "ln(abs({p}) + 1)", "exp({k})", "cbrt({n})", "pow({r}, 2)",
          "epoch({ts})", "{ts} - {ts}", "{tz} - {tz}", "age({ts}, {ts})", "-{i}", "{i} - {i}",
          "{i.} {*|/} {2|4}"]

_WHERE = "«?: WHERE {b}»"
# One query is drawn by choosing a group, and then a rule of it.
QUERIES = [
    ["SELECT id, {A}«?:, {B}» FROM $"],
    ["SELECT id, {%s} FROM $" % kind for kind in "n p s b b r d ts ln".split()],
    ["SELECT id FROM $ WHERE {b}", "SELECT id, {A.} FROM $ WHERE {A.} {=} {A!}«?: AND {b}»",
     "SELECT id FROM $ WHERE {A.} {=} {'A}", "SELECT count(*) FROM $ WHERE {b}«?: AND {b}»"],
    [f"SELECT id, {rule} FROM $" for rule in _FALLIBLE + _REALS],
    [f"SELECT {rule} FROM ${_WHERE}" for rule in AGGREGATES + _OTHER_AGGREGATES],
    [f"SELECT {{B}} AS v, {rule} FROM ${_WHERE} GROUP BY 1«?:{{|| HAVING count(*) > 1}}»"
     for rule in AGGREGATES + _OTHER_AGGREGATES],
    [f"SELECT id, {rule} FROM $" for rule in _WINDOWS] + [
        "SELECT {A} AS v, id FROM $ ORDER BY v{| DESC| NULLS FIRST}, id"
        "{| LIMIT 3| LIMIT 4 OFFSET 2}↕",
        "SELECT id FROM $ ORDER BY {A.} IS NULL, id DESC LIMIT {1|5}↕",
        "SELECT DISTINCT {A} AS v FROM $ ORDER BY v{| DESC}↕", "SELECT DISTINCT {A}, {B} FROM $",
        "SELECT id FROM $ QUALIFY row_number() OVER (PARTITION BY {A} ORDER BY id) = 1",
        "SELECT DISTINCT ON (v) {A} AS v, id FROM $ ORDER BY v, id DESC↕"] * 2,
    ["SELECT {A} FROM $ {UNION|UNION ALL|EXCEPT|INTERSECT} SELECT {A} FROM $",
     "SELECT {n} FROM $ {UNION|EXCEPT|INTERSECT} SELECT {p} FROM $",
     "SELECT {d} FROM $ {UNION|EXCEPT|INTERSECT} SELECT {ts} FROM $",
     "SELECT {A!}, {B!}",
     "SELECT v FROM (VALUES ({A!}), ({A!})) AS z(v)",
     "WITH c AS (SELECT {A} AS v FROM $) "
     "SELECT id, v FROM c {|LEFT |RIGHT |FULL }JOIN $ ON v = {A.}",
     "WITH c AS (SELECT DISTINCT {A} AS v FROM $) SELECT count(*) FROM c JOIN $ ON v {=} {A}",
     "SELECT id FROM $ {SEMI|ANTI} JOIN (SELECT {A} AS v FROM $ WHERE id < 4) AS c ON v = {A.}",
     "SELECT v, w, count(*) FROM (SELECT {A} AS v, {B} AS w FROM $) GROUP BY {ROLLUP|CUBE} (v, w)",
     "SELECT id, unnest({L}) FROM $", "SELECT id, v FROM $, unnest({L.}) AS z(v)",
     "SELECT id, unnest({st.}) FROM $",
     "SELECT v, count(*) FROM (SELECT unnest({L}) AS v FROM $) GROUP BY v"],
]
# A second table, other(o_id, ...), has columns of the same kinds with the prefix o_.
JOINS = ["SELECT id, o_id FROM $ {|LEFT |FULL }JOIN other ON @" + _WHERE,
         "SELECT o_id, count(id), max({A}) FROM other LEFT JOIN $ ON @ GROUP BY o_id",
         "SELECT id FROM $ WHERE {|NOT }EXISTS (SELECT 1 FROM other WHERE @)",
         "SELECT id, (SELECT max(o_id) FROM other WHERE @) FROM $"]
CURRENT_VIEWS = [
    ["SELECT id, {A} AS v, {B} AS w FROM $" + _WHERE, "SELECT DISTINCT {A} AS v FROM $"],
    [f"SELECT {rule} AS v, count(*) AS w FROM ${_WHERE}" for rule in AGGREGATES],
    [f"SELECT {{B}} AS v, {rule} AS w FROM ${_WHERE} GROUP BY 1" for rule in AGGREGATES],
    [f"SELECT o_id AS v, {rule} AS w FROM $ JOIN other ON @ GROUP BY 1" for rule in AGGREGATES],
]
OTHER_VIEWS = [[f"SELECT {{B}} AS v, {rule} AS w FROM $ GROUP BY 1" for rule in _OTHER_AGGREGATES],
               [f"SELECT id, {rule} AS v FROM $" for rule in _WINDOWS]]

# SPDX-License-Identifier: Apache-2.0
# text_table.awk: prints the tables of text.sh from `engine, step, name, value` lines.
# It exits with 1 if the answers of the engines disagree.
BEGIN { FS = "\t" }
{ figure[$1, $2, $3] = $4; extra[$1, $2, $3] = $5 }
$2 == "query" && !($3 in seen) { seen[$3]; classes[++class_count] = $3 }
$2 == "answer" && $3 > query_count { query_count = $3 }
$3 == "text_bytes" && $2 == "index" { text_bytes = $4 }
$3 == "documents" && $2 == "index" { documents = $4 }

# A figure that was not measured is the empty string, and so is anything computed from it.
function show(value, format) { return value == "" ? "-" : sprintf(format, value) }
function divide(a, b) { return a == "" || b == "" || b == 0 ? "" : a / b }
function least(a, b) { return a == "" || (b != "" && b + 0 < a + 0) ? b : a }

function goal(value, relation, limit, format,    met) {
    if (value == "" || limit == "") return "not measured"
    met = relation == ">=" ? value + 0 >= limit + 0 : value + 0 <= limit + 0
    return sprintf(format " (%s " format "): %s", value, relation, limit, met ? "met" : "MISSED")
}

function print_queries(    i, name, best) {
    print "\n| ranked top 10, us | sdb, SQL | FTS5 | required: FTS5 / SQL | sdb, C API | Lucene" \
        " | Xapian | target: best peer / C API |"
    print "|---|--:|--:|---|--:|--:|--:|---|"
    for (i = 1; i <= class_count; i++) {
        name = classes[i]
        best = least(figure["lucene", "query", name], figure["xapian", "query", name])
        printf "| %s | %s | %s | %s | %s | %s | %s | %s |\n", name,
            show(figure["sdb", "query", name], "%.1f"), show(figure["fts5", "query", name], "%.1f"),
            goal(divide(figure["fts5", "query", name], figure["sdb", "query", name]), ">=",
                 name ~ /^OR|^T_HI/ ? 10 : 1, "%.1fx"),
            show(figure["api", "query", name], "%.1f"),
            show(figure["lucene", "query", name], "%.1f"),
            show(figure["xapian", "query", name], "%.1f"),
            goal(divide(best, figure["api", "query", name]), ">=", 1.5, "%.1fx")
    }
}

function row(title, values, format, required, target) {
    printf "| %s | %s | %s | %s | %s | %s | %s | %s |\n", title, show(values["sdb"], format),
        show(values["api"], format), show(values["fts5"], format), show(values["lucene"], format),
        show(values["xapian"], format), required, target
}

function print_indexing(    names, i, e, rate, size, span, longest, commits, peak, speed, budget) {
    split("sdb api fts5 lucene xapian", names, " ")
    for (i in names) {
        e = names[i]
        rate[e] = divide(text_bytes / 1e6, figure[e, "index", "cpu_s"])
        size[e] = divide(figure[e, "index", "bytes"], text_bytes)
        span[e] = divide(extra[e, "index", "bytes"], text_bytes)
        longest[e] = figure[e, "commit", "longest_ms"]
        commits[e] = divide(documents, figure[e, "commit", "wall_s"])
        budget[e] = figure[e, "index", "cache_mb"]
        peak[e] = figure[e, "memory", "peak_mb"]
    }
    speed = divide(rate["sdb"], rate["fts5"])
    print "\n| | sdb, SQL | sdb, C API | FTS5 | Lucene | Xapian | required, SQL | target, SQL |"
    print "|---|--:|--:|--:|--:|--:|---|---|"
    row("indexing, MB per CPU second", rate, "%.1f", goal(speed, ">=", 0.7, "%.2fx"),
        goal(speed, ">=", 1.2, "%.2fx"))
    row("space on disk / text size", size, "%.3f", goal(size["sdb"], "<=", size["fts5"], "%.3f"),
        goal(size["sdb"], "<=", 0.32, "%.3f"))
    row("file length with holes / text size", span, "%.3f", "", "")
    row("one document per commit: longest, ms", longest, "%.1f",
        goal(longest["sdb"], "<=", 100, "%.1f"), goal(longest["sdb"], "<=", 20, "%.1f"))
    row("one document per commit: commits per second", commits, "%.0f", "", "")
    delete budget["xapian"]
    row("page cache, MiB", budget, "%d", "", "")
    row("10 times the corpus: peak memory, MiB", peak, "%.0f",
        goal(peak["sdb"], "<=", budget["sdb"] + 64, "%.0f") "; C API " \
        goal(peak["api"], "<=", budget["api"] + 64, "%.0f"), "")
}

# Scores may differ by 1e-5 of their value. FTS5 takes characters that are newer than its Unicode
# tables for letters; a few such tokens change the average document length.
function same_ranking(a, b,    left, right, count, i) {
    count = split(a, left, /[: ]/)
    if (count != split(b, right, /[: ]/)) return 0
    for (i = 1; i < count; i += 2)
        if (left[i] != right[i] || (left[i + 1] / right[i + 1] - 1) ^ 2 > 1e-10) return 0
    return 1
}

# `share` of the match counts must be equal; with `ranked`, also the ten best ids and scores.
function compare(a, b, share, ranked,    i, equal) {
    if (figure[a, "answer", 1] == "" || figure[b, "answer", 1] == "") return
    for (i = 1; i <= query_count; i++)
        equal += figure[a, "answer", i] == figure[b, "answer", i] &&
                 (!ranked || same_ranking(extra[a, "answer", i], extra[b, "answer", i]))
    printf "# %s and %s: the same %s for %d of %d queries%s\n", a, b,
        (ranked ? "counts, ids and scores" : "counts"), equal, query_count,
        (equal >= share * query_count ? "" : ": THEY DISAGREE")
    if (equal < share * query_count) failed = 1
}

END {
    if (figure["fts5", "index", "version"] != "" &&
        extra["fts5", "index", "version"] == extra["sdb", "index", "version"]) {
        print "text.sh: SQLite's library was not loaded; set SQLITE"
        exit 1
    }
    printf "# %d passages, %.1f MB of text; %d processors; SQLite %s, Lucene %s, Xapian %s\n",
        documents, text_bytes / 1e6, processors, show(figure["fts5", "index", "version"], "%s"),
        show(figure["lucene", "index", "version"], "%s"),
        show(figure["xapian", "index", "version"], "%s")
    print "# Queries: CPU time per query in the median warm pass. Lucene does not rank prefixes."
    print "# No engine stores the text, and commits do not wait for the disk."
    print_queries()
    print_indexing()
    print ""
    compare("sdb", "fts5", 1, 1)
    compare("api", "fts5", 1, 0)
    # Their tokenizers differ from unicode61 for combining marks and for recent characters.
    compare("api", "lucene", 0.95, 0)
    compare("api", "xapian", 0.95, 0)
    exit failed
}

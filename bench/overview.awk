# SPDX-License-Identifier: Apache-2.0
# overview.awk docs/performance.md: prints docs/performance-overview.svg.
#
# Draws the page's first table, whose columns begin with work, peer and ratio. Bars start at 1 on a
# logarithmic axis, so a loss is as long as a win by the same factor.
# A bar stops at the end of the axis, and its label has the true ratio.
# A row with an empty ratio has not been measured, and gets no bar.

function fail(message) {
    print "overview.awk: " message | "cat >&2"
    failed = 1
    exit 1
}

# Returns a Markdown cell as XML text.
function plain(cell) {
    gsub(/\]\([^)]*\)|[[`*]|^ +| +$/, "", cell)
    gsub(/&/, "\\&amp;", cell)
    gsub(/</, "\\&lt;", cell)
    return cell
}

function x_of(value) {
    value = value + 0 < 0.1 ? 0.1 : value + 0 > 10 ? 10 : value
    return int(CENTER + DECADE * log(value) / log(10) + 0.5)
}

function text(x, y, class, anchor, words) {
    printf "<text x=\"%d\" y=\"%d\" class=\"%s\" text-anchor=\"%s\">%s</text>\n",
        x, y, class, anchor, words
}

function rect(x, y, width, height, class) {
    printf "<rect x=\"%d\" y=\"%d\" width=\"%d\" height=\"%d\" class=\"%s\"/>\n",
        x, y, width, height, class
}

function axis(bottom,    tick, count, i) {
    text(CENTER - 10, TOP - 8, "loss b", "end", "sdb is slower")
    text(CENTER + 10, TOP - 8, "win b", "start", "sdb is faster")
    count = split("0.1 0.2 0.5 1 2 5 10", tick, " ")
    for (i = 1; i <= count; i++) {
        rect(x_of(tick[i]), TOP, 1, bottom - TOP, tick[i] == 1 ? "t" : "grid")
        text(x_of(tick[i]), bottom + 16, "t", "middle", tick[i])
    }
}

function bar(row, y,    x) {
    x = x_of(ratio[row])
    text(MARGIN + 12, y, "t", "start", work[row])
    if (x < CENTER) {
        rect(x, y - 11, CENTER - x, 13, "loss")
        text(x - 5, y, "t", "end", ratio[row])
    } else {
        rect(CENTER + 1, y - 11, x - CENTER, 13, "win")
        text(x + 6, y, "t", "start", ratio[row])
    }
}

BEGIN {
    FS = "|"
    WIDTH = 800; MARGIN = 20; TOP = 62; LINE = 20; CENTER = 545; DECADE = 220
}

/^\|/ && ++lines > 2 && $4 !~ /^ +$/ {
    rows++
    work[rows] = plain($2)
    peer[rows] = plain($3)
    ratio[rows] = plain($4)
    if (ratio[rows] !~ /^[0-9]+(\.[0-9]+)?$/)
        fail("line " NR ": the ratio must be a number, got " ratio[rows])
    if (peer[rows] != peer[rows - 1]) groups++
}

lines && !/^\|/ { exit }

END {
    if (failed) exit 1
    if (!rows) fail("the page has no table")
    title = "sdb's speed divided by the peer's (logarithmic scale)"
    bottom = TOP + LINE * (rows + groups) + 10
    printf "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 %d %d\" width=\"%d\"" \
        " role=\"img\" aria-label=\"%s\">\n", WIDTH, bottom + 30, WIDTH, title
    print "<style>"
    print "text{font:13px system-ui,sans-serif}.h{font-size:17px}.h,.b{font-weight:600}"
    print ".bg{fill:#fff}.t{fill:#1f2933}.grid{fill:#e4e8ec}.win{fill:#1c6fb8}.loss{fill:#d9480f}"
    print "@media (prefers-color-scheme:dark){.bg{fill:#14181d}.t{fill:#e6e9ed}"
    print ".grid{fill:#2b333c}.win{fill:#5aa9ee}.loss{fill:#ff7a3d}}"
    print "</style>"
    rect(0, 0, WIDTH, bottom + 30, "bg")
    text(MARGIN, 28, "t h", "start", title)
    axis(bottom)
    y = TOP
    for (r = 1; r <= rows; r++) {
        if (peer[r] != peer[r - 1]) text(MARGIN, y += LINE, "t b", "start", "Against " peer[r])
        bar(r, y += LINE)
    }
    print "</svg>"
}

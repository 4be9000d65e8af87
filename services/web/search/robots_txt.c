/* SPDX-License-Identifier: Apache-2.0 */
/* robots_txt.c: the longest matching rule decides, and Allow wins a tie. */
#include "services/web/search/robots_txt.h"

#include <math.h>

#include "engine/text/percent.h"

void sdb__robots_normalize(sdb_slice text, struct text_writer *out)
{
    const uint8_t *at = text.data;

    for (size_t i = 0; i < text.size; i++) {
        const int escaped = percent_escape_at(at + i, text.size - i);
        uint8_t c = at[i];
        bool is_plain = c > ' ' && c < 0x7f && !strchr("%\"<>`{}^|", c);

        if (escaped >= 0) {
            c = (uint8_t)escaped;
            is_plain = ascii_is_alnum(c) || (c && strchr("-._~", c));
            i += 2;
        }
        if (is_plain) sdb__write_bytes(out, &c, 1);
        else sdb__write_percent(out, &c, 1, "");
    }
}

bool sdb__robots_match(const char *pattern, const char *target)
{
    const char *end = target + strlen(target);

    for (bool is_first = true;; is_first = false) {
        size_t size = strcspn(pattern, "*");
        const size_t left = (size_t)(end - target);

        if (size && !pattern[size] && pattern[size - 1] == '$') {
            size--;
            return (is_first ? left == size : left >= size) && !memcmp(end - size, pattern, size);
        }
        target = memmem(target, is_first && size < left ? size : left, pattern, size);
        if (!target || !pattern[size]) return target != NULL;
        target += size;
        pattern += size + 1;
    }
}

bool sdb__robots_allow(const struct robots *robots, const char *target)
{
    const sdb_slice rules = written(&robots->rules);
    size_t best = 1; /* twice the length, plus 1 for Allow */

    for (size_t at = 0; at < rules.size;) {
        const char *rule = (const char *)rules.data + at;
        const size_t size = strlen(rule), merit = 2 * size + (*rule == '+');

        if (merit > best && sdb__robots_match(rule + 1, target)) best = merit;
        at += size + 1;
    }
    return best % 2;
}

static sdb_slice trimmed(const char *from, const char *to)
{
    while (from < to && ascii_is_space(*from)) from++;
    while (from < to && ascii_is_space(to[-1])) to--;
    return (sdb_slice){from, (size_t)(to - from)};
}

static bool is_named(sdb_slice text, const char *name)
{
    return text.size == strlen(name) && !ascii_ncasecmp(text.data, name, text.size);
}

enum { AGENT_OTHER, AGENT_ANY, AGENT_OWN };

struct group_state {
    int agent, best_agent;
    bool has_rules;
};

static void read_line(sdb_slice name, sdb_slice value, struct group_state *group,
                      struct robots *robots)
{
    const bool is_allow = is_named(name, "allow"), is_delay = is_named(name, "crawl-delay");
    double seconds;

    if (is_named(name, "user-agent")) {
        const char *version = memchr(value.data, '/', value.size);
        const int agent = is_named(version ? trimmed(value.data, version) : value, CRAWLER_NAME)
                              ? AGENT_OWN : is_named(value, "*") ? AGENT_ANY : AGENT_OTHER;

        if (group->has_rules || agent > group->agent) group->agent = agent;
        group->has_rules = false;
        if (agent <= group->best_agent) return;
        group->best_agent = agent;
        robots->rules.buffer.size = robots->delay_ms = 0;
    } else if (is_allow || is_delay || is_named(name, "disallow")) {
        group->has_rules = true;
        if (group->agent != group->best_agent || !value.size) return;
        if (!is_delay) {
            write_text(&robots->rules, is_allow ? "+" : "-");
            sdb__robots_normalize(value, &robots->rules);
            sdb__write_bytes(&robots->rules, "", 1);
        } else if (sdb__site_number(value, &seconds) && seconds > 0) {
            robots->delay_ms = (uint64_t)fmin(seconds * 1000, CRAWL_DELAY_MAX_MS);
        }
    }
}

sdb_status sdb__robots_parse(sdb_slice text, struct robots *robots)
{
    const char *at = text.data;
    const char *end = at + (text.size < ROBOTS_BYTES_MAX ? text.size : ROBOTS_BYTES_MAX);
    struct group_state group = {AGENT_OTHER, AGENT_ANY, false};

    writer_done(&robots->rules);
    robots->delay_ms = 0;
    if (slice_starts_with(text, text_slice("\xef\xbb\xbf"))) at += 3;
    while (at < end) {
        const char *line = at, *colon;

        while (at < end && *at != '\n' && *at != '\r' && *at != '#') at++;
        colon = memchr(line, ':', (size_t)(at - line));
        if (colon) read_line(trimmed(line, colon), trimmed(colon + 1, at), &group, robots);
        while (at < end && *at != '\n' && *at != '\r') at++;
        at += at < end;
    }
    return robots->rules.failed ? SDB_NOMEM : SDB_OK;
}

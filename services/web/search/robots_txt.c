/* SPDX-License-Identifier: Apache-2.0 */
/* robots_txt.c: the longest matching rule decides, and Allow wins a tie. */
#include "services/web/search/robots_txt.h"

#include <math.h>
#include <stdio.h>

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

/* In a rule, %2A and %24 stand for the characters * and $ of a URL (section 2.2.3). */
static const char *escape_specials(const char *target, char *out, size_t capacity)
{
    size_t size = 0;

    if (!strpbrk(target, "*$")) return target;
    for (; *target && size + 4 <= capacity; target++) {
        if (*target != '*' && *target != '$') out[size++] = *target;
        else size = (size_t)(stpcpy(out + size, *target == '*' ? "%2A" : "%24") - out);
    }
    out[size] = '\0';
    return out;
}

/*
 * In a query, a reserved character equals its encoded form (section 2.2.2). This decodes them in
 * place, except for the two that are special in a rule, and returns the new size.
 */
static size_t decode_reserved(uint8_t *text, size_t size)
{
    bool is_query = false;
    size_t kept = 0;

    for (size_t i = 0; i < size; i++) {
        const int escaped = is_query ? percent_escape_at(text + i, size - i) : -1;
        const bool is_reserved = escaped > 0 && strchr(":/?[]@!&'()+,;=", escaped);

        is_query |= text[i] == '?';
        text[kept++] = is_reserved ? (uint8_t)escaped : text[i];
        if (is_reserved) i += 2;
    }
    return kept;
}

/* A rule without a question mark keeps its escapes, so both forms of the target are tried. */
bool sdb__robots_allow(const struct robots *robots, const char *target)
{
    char escaped[3 * SEARCH_ID_MAX + 1], decoded[sizeof escaped];
    const sdb_slice rules = written(&robots->rules);
    size_t best = 1; /* twice the length, plus 1 for Allow */

    if (!strcmp(target, "/robots.txt")) return true;
    target = escape_specials(target, escaped, sizeof escaped);
    (void)snprintf(decoded, sizeof decoded, "%s", target);
    decoded[decode_reserved((uint8_t *)decoded, strlen(decoded))] = '\0';
    for (size_t at = 0; at < rules.size;) {
        const char *rule = (const char *)rules.data + at;
        const size_t size = strlen(rule), merit = 2 * size + (*rule == '+');

        if (merit > best && (sdb__robots_match(rule + 1, target) ||
                             sdb__robots_match(rule + 1, decoded)))
            best = merit;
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

/* Only a rule ends the list of a group's agents (section 2.2.4). */
struct group_state {
    int agent, best_agent;
    bool has_rules;
    int delay_agent; /* a Crawl-delay is for the agents since the last one */
    bool has_delay;
};

/* The product token ends at the first other character, as in "sdbbot/1.0 (search)". */
static int agent_of(sdb_slice value)
{
    const char *at = value.data;
    size_t size = 0;

    while (size < value.size && (ascii_is_alnum(at[size]) || at[size] == '-' || at[size] == '_'))
        size++;
    if (is_named((sdb_slice){at, size}, CRAWLER_NAME)) return AGENT_OWN;
    return value.size && *at == '*' && (value.size == 1 || ascii_is_space(at[1])) ? AGENT_ANY
                                                                                  : AGENT_OTHER;
}

static void read_agent(int agent, struct group_state *group, struct robots *robots)
{
    if (group->has_rules || agent > group->agent) group->agent = agent;
    if (group->has_rules || group->has_delay || agent > group->delay_agent)
        group->delay_agent = agent;
    group->has_rules = group->has_delay = false;
    if (agent <= group->best_agent) return;
    group->best_agent = agent;
    robots->rules.buffer.size = robots->delay_ms = 0;
}

/* A $ is special only at the end. */
static void add_rule(bool is_allow, sdb_slice pattern, struct text_writer *rules)
{
    const char *at = pattern.data, *end = at + pattern.size, *dollar;
    const size_t start = rules->buffer.size;

    write_text(rules, is_allow ? "+" : "-");
    for (; (dollar = memchr(at, '$', (size_t)(end - at))) && dollar + 1 < end; at = dollar + 1) {
        sdb__robots_normalize((sdb_slice){at, (size_t)(dollar - at)}, rules);
        write_text(rules, "%24");
    }
    sdb__robots_normalize((sdb_slice){at, (size_t)(end - at)}, rules);
    if (rules->failed) return;
    rules->buffer.size =
        start + decode_reserved(rules->buffer.data + start, rules->buffer.size - start);
    sdb__write_bytes(rules, "", 1);
}

static void read_line(sdb_slice name, sdb_slice value, struct group_state *group,
                      struct robots *robots)
{
    const bool is_allow = is_named(name, "allow");
    double seconds;

    if (is_named(name, "user-agent")) {
        read_agent(agent_of(value), group, robots);
    } else if (is_allow || is_named(name, "disallow")) {
        group->has_rules = true;
        if (group->agent == group->best_agent && value.size)
            add_rule(is_allow, value, &robots->rules);
    } else if (is_named(name, "crawl-delay")) {
        group->has_delay = true;
        if (group->delay_agent == group->best_agent && sdb__site_number(value, &seconds) &&
            seconds > 0)
            robots->delay_ms = (uint64_t)fmin(seconds * 1000, CRAWL_DELAY_MAX_MS);
    } else if (is_named(name, "sitemap") && value.size) {
        sdb__write_bytes(&robots->sitemaps, value.data, value.size);
        sdb__write_bytes(&robots->sitemaps, "", 1);
    }
}

void sdb__robots_done(struct robots *robots)
{
    robots->sitemaps.allocator = robots->rules.allocator;
    writer_done(&robots->rules);
    writer_done(&robots->sitemaps);
    robots->delay_ms = 0;
}

sdb_status sdb__robots_parse(sdb_slice text, struct robots *robots)
{
    const char *at = text.data;
    const char *end = at + (text.size < ROBOTS_BYTES_MAX ? text.size : ROBOTS_BYTES_MAX);
    struct group_state group = {AGENT_OTHER, AGENT_ANY, .delay_agent = AGENT_OTHER};

    sdb__robots_done(robots);
    while (text.size > ROBOTS_BYTES_MAX && end > at && *end != '\n' && *end != '\r')
        end--; /* half of a rule would be a broader one */
    if (slice_starts_with(text, text_slice("\xef\xbb\xbf"))) at += 3;
    while (at < end) {
        const char *line = at, *colon;

        while (at < end && *at != '\n' && *at != '\r' && *at != '#') at++;
        colon = memchr(line, ':', (size_t)(at - line));
        if (colon) read_line(trimmed(line, colon), trimmed(colon + 1, at), &group, robots);
        while (at < end && *at != '\n' && *at != '\r') at++;
        at += at < end;
    }
    return robots->rules.failed || robots->sitemaps.failed ? SDB_NOMEM : SDB_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* check_lifeguard.c: compares the gossip timers with a table of memberlist's. Prints TAP. */
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/cluster/gossip/gossip_timing.h"

enum { MAX_NUMBERS = 96 };

/* Each triple is a change, the score after it, and the length of a 1-second timeout. */
static bool check_awareness(const long *n, size_t count)
{
    unsigned score = 0;

    for (size_t i = 0; i + 2 < count; i += 3) {
        score = sdb__gossip_health_after(score, (int)n[i]);
        if (score != n[i + 1] || (long)gossip_scale_by_health(1, score) != n[i + 2]) return false;
    }
    return count && count % 3 == 0;
}

static bool check_row(const char *kind, const long *n, size_t count)
{
    if (strcmp(kind, "remaining") == 0 && count == 6)
        return (long)sdb__gossip_suspicion_ms((unsigned)n[0], (unsigned)n[1], (uint64_t)n[3],
                                              (uint64_t)n[4]) == n[2] + n[5];
    if (strcmp(kind, "suspicion") == 0 && count == 2)
        return (long)sdb__gossip_min_suspicion_ms(3, (uint64_t)n[0], 1000) / 3 == n[1];
    if (strcmp(kind, "retransmit") == 0 && count == 3)
        return (long)sdb__gossip_retransmit_limit((uint32_t)n[0], (uint64_t)n[1]) == n[2];
    return strcmp(kind, "awareness") == 0 && check_awareness(n, count);
}

/* The table gives this rule in a comment. */
static bool check_push_pull_scale(void)
{
    for (uint64_t members = 0; members <= 128; members++)
        if (sdb__gossip_sync_interval_ms(1, members) != 1U + (members > 32) + (members > 64))
            return false;
    return true;
}

static unsigned checks, failures;

static void report(bool holds, const char *name)
{
    failures += !holds;
    printf("%s %u - %s\n", holds ? "ok" : "not ok", ++checks, name);
}

int main(void)
{
    char line[1024];

    while (fgets(line, sizeof line, stdin)) {
        char *rest;
        const char *kind = strtok_r(line, "\t\r\n", &rest), *word;
        long numbers[MAX_NUMBERS];
        size_t count = 0;

        if (!kind || kind[0] == '#') continue;
        while (count < MAX_NUMBERS && (word = strtok_r(NULL, "\t\r\n :", &rest)))
            numbers[count++] = strtol(word, NULL, 10);
        report(check_row(kind, numbers, count), kind);
    }
    report(checks > 0, "the table has rows");
    report(check_push_pull_scale(), "push-pull scale");
    printf("1..%u\n", checks);
    return failures != 0;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * check_ring.c FOLDER: rings against what others have found. Prints TAP.
 *
 * ketama.txt has servers with their weights, and the digest of what libketama's own test prints of
 * them: for a million keys the key's place, that of the point which has it, and its server.
 * jump.tsv has keys, counts, and the number that each key has then.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sdb/ring.h>

#include "engine/base/bytes.h"
#include "engine/base/md.h"

enum { SERVERS = 64, POINTS = 4000, KEYS = 1000000, LINE = 64 };

struct server {
    char name[32];
    uint32_t points[POINTS], count;
};

static struct server servers[SERVERS];
static sdb_ring_node nodes[SERVERS];

static FILE *open_file(const char *folder, const char *name)
{
    char path[4096];
    FILE *file;

    (void)snprintf(path, sizeof path, "%s/%s", folder, name);
    file = fopen(path, "r");
    if (!file) {
        printf("Bail out! cannot read %s\n", path);
        exit(1);
    }
    return file;
}

/* Where a server's points lie. */
static void place(struct server *server, double share)
{
    for (unsigned k = 0; k < (unsigned)(share * 40); k++) {
        uint8_t digest[MD5_SIZE];
        char number[16];
        int size = snprintf(number, sizeof number, "-%u", k);

        sdb__md5(server->name, strlen(server->name), number, (size_t)size, digest);
        for (unsigned i = 0; i < MD5_SIZE; i += 4)
            if (server->count < POINTS) server->points[server->count++] = get_u32(digest + i);
    }
}

/* That of a server's points which has a place: the next one, or the first of all. */
static uint32_t point_of(const struct server *server, uint32_t at)
{
    uint32_t next = UINT32_MAX, first = UINT32_MAX;

    for (uint32_t i = 0; i < server->count; i++) {
        uint32_t point = server->points[i];

        if (point < first) first = point;
        if (point >= at && point < next) next = point;
    }
    return next == UINT32_MAX ? first : next;
}

/* The digest of what libketama's test would print. */
static void digest_answers(const sdb_ring *ring, char out_hex[2 * MD5_SIZE + 1])
{
    char *text = malloc((size_t)KEYS * LINE), *at = text;
    uint8_t digest[MD5_SIZE];

    if (!text) abort();
    *at++ = '\n'; /* its failure: none */
    for (int i = 0; i < KEYS; i++) {
        char key[16];
        size_t size = (size_t)snprintf(key, sizeof key, "%d", i);
        const struct server *server = &servers[sdb_ring_find(ring, (sdb_slice){key, size})];
        uint32_t place;

        sdb__md5(key, size, NULL, 0, digest);
        place = get_u32(digest);
        at += snprintf(at, LINE, "%" PRIu32 " %" PRIu32 " %s\n", place, point_of(server, place),
                       server->name);
    }
    sdb__md5(text, (size_t)(at - text), NULL, 0, digest);
    for (int i = 0; i < MD5_SIZE; i++) (void)snprintf(out_hex + 2 * i, 3, "%02x", digest[i]);
    free(text);
}

static int check_ketama(const char *folder)
{
    FILE *file = open_file(folder, "ketama.txt");
    char line[256], wanted[64] = "", found[2 * MD5_SIZE + 1];
    size_t count = 0;
    double all = 0;
    sdb_ring *ring;
    int good;

    while (fgets(line, sizeof line, file) && count < SERVERS) {
        unsigned weight;

        if (*line == '#' || sscanf(line, "md5 %63s", wanted) == 1) continue;
        if (sscanf(line, "%31s %u", servers[count].name, &weight) != 2) continue;
        all += weight;
        nodes[count] = (sdb_ring_node){servers[count].name, weight};
        count++;
    }
    (void)fclose(file);
    for (size_t i = 0; i < count; i++)
        place(&servers[i], nodes[i].weight / all * (double)count);
    if (sdb_ring_new(NULL, SDB_RING_KETAMA, nodes, count, &ring) != SDB_OK) {
        printf("not ok 1 - ketama: %s\n", sdb_errmsg());
        return 1;
    }
    digest_answers(ring, found);
    sdb_ring_free(ring);
    good = strcmp(found, wanted) == 0;
    printf("%s 1 - a million keys are where libketama has them (%s)\n", good ? "ok" : "not ok",
           found);
    return !good;
}

static int check_jump(const char *folder)
{
    FILE *file = open_file(folder, "jump.tsv");
    char line[256];
    uint32_t count, wanted;
    uint64_t key;
    int lines = 0, wrong = 0;

    while (fgets(line, sizeof line, file)) {
        if (sscanf(line, "%" SCNu64 " %" SCNu32 " %" SCNu32, &key, &count, &wanted) != 3) continue;
        lines++;
        if (sdb_ring_jump(key, count) == wanted) continue;
        printf("# key %" PRIu64 " of %" PRIu32 ": %" PRIu32 ", not %" PRIu32 "\n", key, count,
               sdb_ring_jump(key, count), wanted);
        wrong++;
    }
    (void)fclose(file);
    printf("%s 2 - %d numbers jump as others do\n", lines && !wrong ? "ok" : "not ok", lines);
    return !lines || wrong;
}

int main(int argc, char **argv)
{
    int failed;

    if (argc != 2) {
        fprintf(stderr, "usage: check_ring FOLDER\n");
        return 2;
    }
    failed = check_ketama(argv[1]);
    failed += check_jump(argv[1]);
    printf("1..2\n");
    return failed != 0;
}

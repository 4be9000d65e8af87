/* SPDX-License-Identifier: Apache-2.0 */
/*
 * check_ids.c FILE: UUIDs and ULIDs against what others have made. Prints TAP.
 *
 * The file is JSON with one name and value a line. What a value has to do with those before it is
 * told by its name: "v3" and "v5" are UUIDs of "name" in "ns", or examples of these versions where
 * there is no "ns" yet; a "uuid" is of version 7 and of the time "ms"; a "ulid" is of the time "t".
 */
#include <ctype.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sdb/id.h>

enum { VALUE = 1024 };

static struct {
    char space[VALUE], name[VALUE];
    uint64_t time;
} seen;

static int cases, failed;

static void tell(bool good, const char *what, const char *value)
{
    printf("%sok %d - %s %s\n", good ? "" : "not ", ++cases, what, value);
    failed += !good;
}

/* Reads a UUID, and writes it as it was. */
static bool read_uuid(const char *text, sdb_id *out_id)
{
    char again[SDB_UUID_TEXT];

    if (sdb_uuid_parse(text, strlen(text), out_id) != SDB_OK) return false;
    sdb_uuid_text(out_id, again);
    for (size_t i = 0; i < sizeof again; i++)
        if (again[i] != tolower((unsigned char)text[i])) return false;
    return true;
}

static void check_named(unsigned version, const char *value)
{
    sdb_id space, wanted, found;
    bool good = read_uuid(seen.space, &space) && read_uuid(value, &wanted);

    if (good) {
        if (version == 3) sdb_uuid3_make(&space, seen.name, strlen(seen.name), &found);
        else sdb_uuid5_make(&space, seen.name, strlen(seen.name), &found);
        good = memcmp(&found, &wanted, sizeof found) == 0;
    }
    tell(good, version == 3 ? "MD5 names" : "SHA-1 names", value);
}

static void check_ulid(const char *value)
{
    char again[SDB_ULID_TEXT] = "";
    sdb_id id;
    bool good = sdb_ulid_parse(value, strlen(value), &id) == SDB_OK;

    if (good) sdb_ulid_text(&id, again);
    /* Of time 0 the suite's maker thought that none was given, and took his own. */
    good = good && strcmp(again, value) == 0 && (!seen.time || sdb_ulid_time(&id) == seen.time);
    tell(good, "there is a ULID", value);
}

static void check(const char *name, const char *value)
{
    unsigned version;
    sdb_id id;

    if (strcmp(name, "ns") == 0) {
        (void)snprintf(seen.space, sizeof seen.space, "%s", value);
    } else if (strcmp(name, "name") == 0) {
        (void)snprintf(seen.name, sizeof seen.name, "%s", value);
    } else if (strcmp(name, "ulid") == 0) {
        check_ulid(value);
    } else if (strcmp(name, "uuid") == 0) {
        tell(read_uuid(value, &id) && sdb_uuid_version(&id) == 7 && sdb_uuid_time(&id) == seen.time,
             "the time is in", value);
    } else if (sscanf(name, "v%u", &version) == 1) {
        if (*seen.space) check_named(version, value);
        else tell(read_uuid(value, &id) && sdb_uuid_version(&id) == version, name, value);
    }
}

int main(int argc, char **argv)
{
    char line[2 * VALUE], name[32], value[VALUE];
    FILE *file = argc == 2 ? fopen(argv[1], "r") : NULL;

    if (!file) {
        fprintf(stderr, "usage: check_ids FILE\n");
        return 2;
    }
    while (fgets(line, sizeof line, file)) {
        *value = 0;
        if (sscanf(line, " \"%31[^\"]\": \"%1023[^\"]", name, value) >= 1 && strchr(line, ':')) {
            if (strstr(line, ": \"")) check(name, value);
            else if (!strcmp(name, "t") || !strcmp(name, "ms"))
                seen.time = strtoull(strchr(line, ':') + 1, NULL, 10);
        }
    }
    (void)fclose(file);
    printf("1..%d\n", cases);
    return !cases || failed;
}

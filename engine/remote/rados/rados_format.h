/* SPDX-License-Identifier: Apache-2.0 */
/* rados_format.h: rados:// URLs, and the header object of docs/format/rados.md. No I/O. */
#ifndef SDB_ENGINE_REMOTE_RADOS_RADOS_FORMAT_H
#define SDB_ENGINE_REMOTE_RADOS_RADOS_FORMAT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sdb/rados.h>

#define RADOS_SCHEME "rados://"

enum {
    RADOS_NAME_MAX = 100,   /* of a pool, a database or a user */
    RADOS_OPTION_MAX = 1023,
    RADOS_SUFFIX_MAX = 62,  /* of a file's name */
    RADOS_FILES_MAX = 4096,
    RADOS_OBJECT_BYTES = 4 << 20,
    RADOS_HEAD_SIZE = 56,
    RADOS_ENTRY_SIZE = 88,
    RADOS_HEADER_MAX = RADOS_HEAD_SIZE + RADOS_FILES_MAX * RADOS_ENTRY_SIZE + 8
};

#define RADOS_OBJECTS_MAX (UINT32_C(1) << 28) /* of a file: 1 PiB */

struct rados_url {
    char base[2 * RADOS_NAME_MAX + 10]; /* rados://POOL/NAME */
    char pool[RADOS_NAME_MAX + 1], name[RADOS_NAME_MAX + 1];
    /* These four may be empty. */
    char id[RADOS_NAME_MAX + 1], name_space[RADOS_NAME_MAX + 1];
    char conf[RADOS_OPTION_MAX + 1], keyring[RADOS_OPTION_MAX + 1];
    unsigned timeout_s, lease_s;
    unsigned patience_s; /* replaces the timeout while the database is open */
    bool takes_over, reconnects;
};

/* SDB_INVALID. An error quotes no part of the text, which may hold a key by mistake. */
SDB_MUST_USE sdb_status sdb__rados_parse_url(const char *text, struct rados_url *out_url);

enum rados_kind { RADOS_FILE = 1, RADOS_FOLDER = 2, RADOS_DELETED = 3 };

/* A file's name is the suffix that follows the database's URL: "", "-wal/0001" and so on. */
struct rados_entry {
    uint64_t number; /* in the names of its objects; never reused */
    uint64_t size;
    uint32_t count; /* objects 0 to count - 1 exist */
    uint32_t reach; /* those from `count` to reach - 1 may exist, and are garbage */
    uint8_t kind;
    char name[RADOS_SUFFIX_MAX + 1];
};

struct rados_head {
    uint64_t id;       /* random, in the names of all data objects */
    uint64_t revision; /* random, and new with each write of the header */
    uint64_t epoch;    /* of every data object; a take-over increases it */
    uint64_t owner;    /* random for each writer; 0 after a clean close */
    uint64_t next_number;
    uint32_t entry_count;
};

static inline size_t rados_header_size(size_t entry_count)
{
    return RADOS_HEAD_SIZE + entry_count * RADOS_ENTRY_SIZE + 8;
}

/* Write all entries, then the head, which adds the checksum. */
void sdb__rados_put_entry(uint8_t *header, size_t index, const struct rados_entry *entry);
void sdb__rados_put_head(uint8_t *header, const struct rados_head *head);

/*
 * Validates a whole header. SDB_CORRUPT, or SDB_INVALID for a newer format. The message is a
 * predicate, such as "is damaged".
 */
SDB_MUST_USE sdb_status sdb__rados_get_head(const uint8_t *header, size_t size,
                                            struct rados_head *out_head);
struct rados_entry sdb__rados_get_entry(const uint8_t *header, size_t index);

#endif

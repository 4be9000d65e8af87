/* SPDX-License-Identifier: Apache-2.0 */
/*
 * md.h: MD5 and SHA-1, where others have chosen them for names and places. Whoever wants to can
 * make two texts with the same one: for nothing that has to be safe. Our own digest is bytes.h's.
 */
#ifndef SDB_ENGINE_BASE_MD_H
#define SDB_ENGINE_BASE_MD_H

#include <stddef.h>
#include <stdint.h>

enum { MD5_SIZE = 16, SHA1_SIZE = 20 };

/* Of one text behind the other. */
void sdb__md5(const void *a, size_t a_size, const void *b, size_t b_size, uint8_t out[MD5_SIZE]);
void sdb__sha1(const void *a, size_t a_size, const void *b, size_t b_size, uint8_t out[SHA1_SIZE]);

/* Starts the MD5 of a stream, which continues with the functions of hash_blocks.h. */
struct hash_blocks;
void sdb__md5_begin(struct hash_blocks *hash);

#endif

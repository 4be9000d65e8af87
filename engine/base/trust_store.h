/* SPDX-License-Identifier: Apache-2.0 */
/*
 * trust_store.h: finds the certificate authorities that a TLS client trusts by default.
 *
 * A TLS library knows only the paths of the system that it was built for, and the wheel and the npm
 * tarball carry theirs to other systems.
 */
#ifndef SDB_ENGINE_BASE_TRUST_STORE_H
#define SDB_ENGINE_BASE_TRUST_STORE_H

#include <limits.h>
#include <stdbool.h>

/* A client trusts both. Either may be NULL. */
struct trust_store {
    const char *file;    /* PEM certificates */
    const char *folders; /* prepared by `openssl rehash`, and separated by colons */
};

/*
 * SSL_CERT_FILE and SSL_CERT_DIR each set one field. As in OpenSSL, a file that cannot be read adds
 * no certificates. Without its variable, a field is that of `built_in` if the path exists, or else
 * the first that exists of the paths of common systems. The strings are borrowed.
 */
struct trust_store sdb__trust_store_find(struct trust_store built_in);

/* Finds any one certificate that `folders` makes trusted. Returns false if there is none. */
bool sdb__trust_store_sample(const char *folders, char out_path[PATH_MAX]);

#endif

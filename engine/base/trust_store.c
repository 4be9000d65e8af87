/* SPDX-License-Identifier: Apache-2.0 */
/* trust_store.c: the places where systems keep their certificate authorities. */
#include "engine/base/trust_store.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char *const system_ca_files[] = {
    "/etc/ssl/certs/ca-certificates.crt",                /* Debian, Ubuntu, Arch */
    "/etc/pki/tls/certs/ca-bundle.crt",                  /* RHEL, Amazon Linux */
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora */
    "/etc/ssl/ca-bundle.pem",                            /* SUSE */
    "/etc/ssl/cert.pem",                                 /* Alpine, macOS */
    NULL,
};
static const char *const system_ca_folders[] = {"/etc/ssl/certs", "/etc/pki/tls/certs", NULL};

static bool is_readable_path(const char *path)
{
    return path && access(path, R_OK) == 0;
}

static const char *choose_ca_path(const char *variable, const char *built_in,
                                  const char *const *candidates)
{
    const char *chosen = secure_getenv(variable);

    if (chosen && *chosen) return chosen;
    if (is_readable_path(built_in)) return built_in;
    while (*candidates && !is_readable_path(*candidates)) candidates++;
    return *candidates;
}

struct trust_store sdb__trust_store_find(struct trust_store built_in)
{
    const char *file = choose_ca_path("SSL_CERT_FILE", built_in.file, system_ca_files);

    return (struct trust_store){
        .file = is_readable_path(file) ? file : NULL,
        .folders = choose_ca_path("SSL_CERT_DIR", built_in.folders, system_ca_folders),
    };
}

static bool sample_ca_folder(const char *name, int size, char out_path[PATH_MAX])
{
    enum { HASH_DIGITS = 8 };
    DIR *folder = snprintf(out_path, PATH_MAX, "%.*s", size, name) < PATH_MAX ? opendir(out_path)
                                                                              : NULL;
    bool is_found = false;

    if (!folder) return false;
    for (const struct dirent *entry; !is_found && (entry = readdir(folder));)
        is_found = strspn(entry->d_name, "0123456789abcdef") == HASH_DIGITS &&
                   strcmp(entry->d_name + HASH_DIGITS, ".0") == 0 &&
                   snprintf(out_path, PATH_MAX, "%.*s/%s", size, name, entry->d_name) < PATH_MAX &&
                   is_readable_path(out_path);
    (void)closedir(folder);
    return is_found;
}

bool sdb__trust_store_sample(const char *folders, char out_path[PATH_MAX])
{
    for (size_t size; folders && *folders; folders += size + (folders[size] == ':')) {
        size = strcspn(folders, ":");
        if (sample_ca_folder(folders, (int)size, out_path)) return true;
    }
    return false;
}

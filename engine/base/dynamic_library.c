/* SPDX-License-Identifier: Apache-2.0 */
/* dynamic_library.c: dlopen() and dlsym() over a table of symbols. */
#include "engine/base/dynamic_library.h"

#include <dlfcn.h>
#include <stdio.h>
#include <string.h>

#include "engine/platform/os.h"

/* Debian 12's packages, by the start of the soname. GEOS, PROJ and Lua's modules name their own. */
static const struct {
    const char *prefix, *package;
} library_packages[] = {
    {"libbrotli", "libbrotli1"},        {"libcrypto.", "libssl3"},
    {"libcurl.", "libcurl4"},           {"libexpat.", "libexpat1"},
    {"libgumbo.", "libgumbo1"},         {"libidn2.", "libidn2-0"},
    {"libisal.", "libisal2"},           {"libmaxminddb.", "libmaxminddb0"},
    {"libnghttp2.", "libnghttp2-14"},   {"libpng16.", "libpng16-16"},
    {"librados.", "librados2"},         {"libsnappy.", "libsnappy1v5"},
    {"libsodium.so.23", "libsodium23"}, {"libsodium.so.26", "libsodium26"},
    {"libturbojpeg.", "libturbojpeg0"}, {"libzip.", "libzip4"},
};

static void describe_missing_library(const char *soname, const char *reason,
                                     struct library_problem *out)
{
    for (size_t i = 0; i < sizeof library_packages / sizeof *library_packages; i++) {
        const char *prefix = library_packages[i].prefix;

        if (strncmp(soname, prefix, strlen(prefix)) != 0) continue;
        (void)snprintf(out->text, sizeof out->text,
                       "cannot load %s: install the package %s on Debian, or its equivalent (%s)",
                       soname, library_packages[i].package, reason);
        return;
    }
    (void)snprintf(out->text, sizeof out->text, "cannot load %s: %s", soname, reason);
}

static int isolating_dlopen_flag;

void sdb__library_isolate_from_host(void)
{
    isolating_dlopen_flag = sdb__os_library_isolation();
}

void sdb__library_load(const char *soname, const struct library_symbol *symbols, size_t count,
                       struct library_problem *out_problem)
{
    /* Naming dlopen() would make the linker warn about every static program. */
    void *address = dlsym(RTLD_DEFAULT, "dlopen"), *library = NULL;
    __typeof__(dlopen) *open_library;
    char *const text = out_problem->text;
    char file[PATH_MAX];
    int flags = RTLD_NOW | RTLD_LOCAL;

    text[0] = '\0';
    memcpy((void *)&open_library, (const void *)&address, sizeof address);
    if (!address) {
        (void)snprintf(text, sizeof out_problem->text,
                       "cannot load %s: the program is statically linked", soname);
        return;
    }
    /* Only on a clash, because the flag also bypasses a preloaded allocator. */
    if (isolating_dlopen_flag && count && dlsym(RTLD_DEFAULT, symbols[0].name))
        flags |= isolating_dlopen_flag;
    for (unsigned i = 0; !library && sdb__os_library_file(soname, i, file); i++)
        library = open_library(file, flags);
    if (!library) {
        const char *reason = dlerror();

        describe_missing_library(soname, reason ? reason : "unknown error", out_problem);
        return;
    }
    for (size_t i = 0; i < count; i++) {
        address = dlsym(library, symbols[i].name);
        memcpy(symbols[i].pointer, (const void *)&address, sizeof address);
        if (!address && !symbols[i].is_optional)
            (void)snprintf(text, sizeof out_problem->text, "%s is too old: it has no %s", soname,
                           symbols[i].name);
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/* dynamic_library.c: dlopen() and dlsym() over a table of symbols. */
#include "engine/base/dynamic_library.h"

#include <dlfcn.h>
#include <stdio.h>
#include <string.h>

void sdb__library_load(const char *soname, const struct library_symbol *symbols, size_t count,
                       struct library_problem *out_problem)
{
    /* Naming dlopen() would make the linker warn about every static program. */
    void *address = dlsym(RTLD_DEFAULT, "dlopen"), *library;
    __typeof__(dlopen) *open_library;
    char *const text = out_problem->text;

    text[0] = '\0';
    memcpy((void *)&open_library, (const void *)&address, sizeof address);
    library = address ? open_library(soname, RTLD_NOW | RTLD_LOCAL) : NULL;
    if (!library) {
        const char *reason = address ? dlerror() : "the program is statically linked";

        (void)snprintf(text, sizeof out_problem->text, "cannot load %s: %s", soname,
                       reason ? reason : "unknown error");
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

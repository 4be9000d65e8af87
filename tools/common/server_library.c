/* SPDX-License-Identifier: Apache-2.0 */
/*
 * server_library.c: the functions of libsdb-server, for an sdb program that is not linked to it.
 *
 * Loading that library and OpenSSL takes longer than most commands on a file do. So the first call
 * loads it. The linker names any function that is missing from
 * server_functions.inc.
 */
#include <dlfcn.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sdb/client.h>
#include <sdb/cluster_admin.h>
#include <sdb/lock_client.h>
#include <sdb/redis.h>
#include <sdb/saga_json.h>
#include <sdb/search.h>
#include <sdb/server.h>
#include <sdb/server_log.h>

#define FORWARD(type, name, ...) static __typeof__(name) *loaded_##name;
#define FORWARD_VOID(name, ...) FORWARD(void, name, )
#include "tools/common/server_functions.inc"
#undef FORWARD

static void resolve_server_function(void *library, const char *name, void *out_pointer)
{
    void *const address = library ? dlsym(library, name) : NULL;

    if (!address) {
        (void)fprintf(stderr, "sdb: this command needs libsdb-server: %s\n", dlerror());
        exit(EXIT_FAILURE);
    }
    memcpy(out_pointer, (const void *)&address, sizeof address);
}

/* All functions are resolved at once, because a signal handler calls sdb_server_stop. */
static void load_server_library(void)
{
    /* Global, because Lua's modules look for Lua in the process. */
    void *const library = dlopen("libsdb-server.so.0", RTLD_NOW | RTLD_GLOBAL);

#define FORWARD(type, name, ...) resolve_server_function(library, #name, (void *)&loaded_##name);
#include "tools/common/server_functions.inc"
#undef FORWARD
#undef FORWARD_VOID
}

static pthread_once_t server_library_once = PTHREAD_ONCE_INIT;

#define FORWARD(type, name, parameters, ...)                                                       \
    type name parameters                                                                           \
    {                                                                                              \
        (void)pthread_once(&server_library_once, load_server_library);                             \
        return loaded_##name(__VA_ARGS__);                                                         \
    }
#define FORWARD_VOID(name, parameters, ...)                                                        \
    void name parameters                                                                           \
    {                                                                                              \
        (void)pthread_once(&server_library_once, load_server_library);                             \
        loaded_##name(__VA_ARGS__);                                                                \
    }
#include "tools/common/server_functions.inc"

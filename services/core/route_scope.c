/* SPDX-License-Identifier: Apache-2.0 */
/* route_scope.c: checks what an HTTP route declares that it touches against the token's scope. */
#include <assert.h>

#include "engine/base/status.h"
#include "services/core/fence.h"
#include "services/core/server_parts.h"

sdb_status sdb__route_check_scope(const struct api_request *request)
{
    const struct route_scope declared = request->route->scope;
    struct scope_need need = {declared.kind, request->captures[0],
                              .writes = request->route->role >= SDB_ROLE_WRITE,
                              .is_any_prefix = declared.rule == SCOPE_BY_BODY};
    struct arena arena = {.allocator = request->server->allocator};
    sdb_status status = SDB_OK;

    assert(request->credential.is_scoped);
    if (declared.rule == SCOPE_UNDECLARED)
        return FAIL(SDB_DENIED, "a scoped token cannot use this route");
    /* All clients share the locks, and raising an external fence would lock the others out. */
    if (sdb__fence_is_requested(request->http))
        return FAIL(SDB_DENIED, "a scoped token cannot use fencing tokens");
    if (declared.rule == SCOPE_BY_HANDLER) return SDB_OK;
    if (declared.rule == SCOPE_BY_KEY) need.prefix = request->captures[1];
    if (declared.rule == SCOPE_BY_PREFIX)
        status = sdb__api_query_bytes(request, "prefix", &arena, &need.prefix);
    if (status == SDB_OK)
        status = sdb__auth_cached_require(request->server, request->credential, need);
    sdb__arena_done(&arena);
    return status;
}

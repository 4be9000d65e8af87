/* SPDX-License-Identifier: Apache-2.0 */
/* stack.c: see stack.h. Stacks grow downward on every supported processor. */
#include "engine/sync/stack.h"

#include "engine/base/status.h"
#include "engine/platform/os.h"

static _Thread_local struct os_stack stack;
static _Thread_local bool is_asked;
static _Thread_local unsigned refusals;

size_t sdb__stack_scale(void)
{
#if defined __OPTIMIZE__ && !defined __SANITIZE_ADDRESS__ && !defined __SANITIZE_THREAD__
    return 1;
#else
    return 3;
#endif
}

static bool has_below(uintptr_t here, size_t bytes)
{
    return here < stack.low || here >= stack.high || here - stack.low >= bytes;
}

bool sdb__stack_has(size_t bytes)
{
    const uintptr_t here = (uintptr_t)__builtin_frame_address(0);

    bytes *= sdb__stack_scale();
    if (is_asked && has_below(here, bytes)) return true;
    /* The main thread's limit may have been raised. */
    stack = sdb__os_stack(here);
    is_asked = true;
    return has_below(here, bytes);
}

unsigned sdb__stack_refusals(void)
{
    return refusals;
}

sdb_status sdb__stack_fail(void)
{
    refusals++;
    return FAIL(SDB_LIMIT, "nested too deeply for this thread's stack of %zu KiB; use a thread "
                "with a larger stack", (size_t)(stack.high - stack.low) >> 10);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* missing_calls.c: a call of the platform that no other file implements ends the run. */
#include "engine/platform/platform.h"
#include "tests/engine/sim/sim.h"

#define MISSING_CALL(name)                                                                         \
    void sys_##name(void) __attribute__((weak));                                                   \
    void sys_##name(void)                                                                          \
    {                                                                                              \
        sim_fail("the simulator does not implement " #name);                                       \
    }

PLATFORM_CALLS(MISSING_CALL)

/* SPDX-License-Identifier: Apache-2.0 */
/* thread_self.h: the identity of the calling thread, where possible without a call. */
#ifndef SDB_ENGINE_PLATFORM_THREAD_SELF_H
#define SDB_ENGINE_PLATFORM_THREAD_SELF_H

#include <pthread.h>
#include <stdint.h>

/* A number, not 0, that no other thread has while this one lives. */
static inline uintptr_t thread_self(void)
{
#if defined(__x86_64__) && !defined(SDB_PLATFORM_POSIX) && !defined(SDB_SIMULATED)
    uintptr_t self;

    __asm__("mov %%fs:0, %0" : "=r"(self));
    return self;
#else
    return (uintptr_t)pthread_self();
#endif
}

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* linux_calls.h: calls that some C libraries lack, for the code that only this platform builds. */
#ifndef SDB_ENGINE_PLATFORM_LINUX_LINUX_CALLS_H
#define SDB_ENGINE_PLATFORM_LINUX_LINUX_CALLS_H

#include <stdbool.h>

/* Closes every descriptor from `first` on. False if the kernel is too old. */
bool sdb__linux_close_from(int first);

#endif

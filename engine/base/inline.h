/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inline.h: for calls of some nanoseconds. Their usual way is INLINE, so that it calls nothing and
 * saves no registers; all others are APART, and what leads to them is SELDOM.
 */
#ifndef SDB_ENGINE_BASE_INLINE_H
#define SDB_ENGINE_BASE_INLINE_H

#define INLINE inline __attribute__((always_inline))
#define APART __attribute__((noinline))
#define SELDOM(condition) __builtin_expect(!!(condition), 0)

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * assert.h: makes `assert` in the libraries follow the run-time switch of engine/base/invariant.h.
 *
 * The makefile puts this folder on the include path of library sources only. Other programs and the
 * static analyzer see the C library's macro. Like that header, this one has no include guard.
 */
#include_next <assert.h>

#include "engine/base/invariant.h"

#ifndef NDEBUG
#undef assert
#define assert(condition)                                                                          \
    (SELDOM(invariants_are_on()) && !(condition)                                                   \
         ? sdb__invariant_fail(__FILE__, __LINE__, #condition)                                     \
         : (void)0)
#endif

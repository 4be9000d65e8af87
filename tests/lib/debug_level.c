/* SPDX-License-Identifier: Apache-2.0 */
/*
 * debug_level.c: turns the assertions of the libraries on before main (engine/base/invariant.h).
 *
 * The makefile links it into every program under tests/, and into the copy of `sdb` that they run.
 */
#include <stdio.h>
#include <stdlib.h>

#include "engine/base/invariant.h"

/* Some programs get libsdb only through the SQLite drop-in, and some helpers do not use it. */
#pragma weak sdb__invariant_set_handler

static void print_and_abort(const char *file, int line, const char *condition)
{
    (void)fprintf(stderr, "%s:%d: assertion failed: %s\n", file, line, condition);
    abort();
}

__attribute__((constructor)) static void turn_debug_level_on(void)
{
    if (sdb__invariant_set_handler) sdb__invariant_set_handler(print_and_abort);
}

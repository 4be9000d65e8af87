/* SPDX-License-Identifier: Apache-2.0 */
/*
 * precompiled.h: the system headers that most tests include, which gcc then parses only once.
 *
 * The makefile includes it in test sources. They must still include what they use, because lint and
 * other compilers do not see it.
 */
#ifndef SDB_TESTS_LIB_PRECOMPILED_H
#define SDB_TESTS_LIB_PRECOMPILED_H

#include <config.h>

#include <math.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* fts_locale_mark.h: the first bytes of a localized value (fts_locale.h), also for vtab_copy.c. */
#ifndef SDB_SQL_MODELS_TEXT_FTS_LOCALE_MARK_H
#define SDB_SQL_MODELS_TEXT_FTS_LOCALE_MARK_H

/* It starts with a NUL and is not UTF-8, so no text has it. Dumps contain it. */
static const unsigned char fts_locale_mark[] = {0x00, 0xff, 's', 'd', 'b',  ' ',  'l',  'o',
                                                'c',  'a',  'l', 'e', 0x9d, 0x41, 0xc7, 0x01};

#endif

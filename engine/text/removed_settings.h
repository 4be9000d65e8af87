/* SPDX-License-Identifier: Apache-2.0 */
/*
 * removed_settings.h: the settings that no longer exist.
 *
 * Several interfaces ignore a name that they do not know, as SQL does with a pragma. A program that
 * selects a removed behavior would then get other results in silence, so it is refused here.
 */
#ifndef SDB_TEXT_REMOVED_SETTINGS_H
#define SDB_TEXT_REMOVED_SETTINGS_H

#include <sdb/sdb.h>

/*
 * SDB_INVALID if `name` is a removed setting, unless `value` asks for what sdb now always does. The
 * message points to the changelog. `value` is NULL if the setting is read. Letter case is ignored.
 */
SDB_MUST_USE sdb_status sdb__removed_setting_check(const char *name, const char *value);

#endif

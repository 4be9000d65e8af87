/* SPDX-License-Identifier: Apache-2.0 */
/* convert_folder.h: the private folder in which a copy is built. */
#ifndef SDB_SQL_FILES_CONVERT_CONVERT_FOLDER_H
#define SDB_SQL_FILES_CONVERT_CONVERT_FOLDER_H

#include <sdb/status.h>

/*
 * Creates the folder, or takes over one that a crash has left, and locks it. Waits while another
 * process or thread holds it. To unlock it, remove it and then close *out_fd.
 */
SDB_MUST_USE sdb_status sdb__folder_lock(const char *path, int *out_fd);

/* Removes the folder and the files that a conversion creates in it. Others keep it in place. */
void sdb__folder_remove(const char *path);

#endif

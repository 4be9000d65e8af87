/* SPDX-License-Identifier: Apache-2.0 */
/*
 * signal_subjects.h: tells the listeners of commit_signal.h which parts of a channel a commit has
 * changed, such as which queues. A subject is a name.
 */
#ifndef SDB_INDEX_MODEL_SIGNAL_SUBJECTS_H
#define SDB_INDEX_MODEL_SIGNAL_SUBJECTS_H

#include "index/model/commit_signal.h"

enum { SIGNAL_SUBJECT_BYTES = 512 }; /* of one commit; with more, its signal names none */

/* sdb__signal_on_commit for one subject, which is copied. */
sdb_status sdb__signal_subject_on_commit(sdb_txn *txn, const char *channel, const char *subject);

/*
 * For a listener's `notify`: the subjects of the signal, each followed by a NUL. If the result is
 * empty, the signal may concern any subject.
 */
sdb_slice sdb__signal_subjects(void);

#endif

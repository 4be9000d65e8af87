/* SPDX-License-Identifier: Apache-2.0 */
/* text_builtins.c: the access methods and kinds of data of full-text search. */
#include "index/model/data_kind.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/models/text/fts3.h"
#include "sql-lite-frontend/models/text/fts5_registry.h"

extern const struct data_kind sdb__kind_fts3, sdb__kind_fts5, sdb__kind_fulltext;

const struct sql_feature sdb__feature_text = {
    .kinds = FEATURE_KINDS(&sdb__kind_fts3, &sdb__kind_fts5, &sdb__kind_fulltext),
    .methods = FEATURE_METHODS(&sdb__fts5_method, &sdb__fts5vocab_method, &sdb__fts5_config_method,
        &sdb__fts5_documents_method, &sdb__fts5_instances_method, &sdb__fts5_sizes_method,
        &sdb__fts5_blocks_method, &sdb__fulltext_method, &sdb__fts3_method, &sdb__fts4_method,
        &sdb__fts4aux_method, &sdb__fts3tokenize_method, &sdb__fts5_unicode_method),
    .functions = sdb__fts5_functions,
    .find_table = sdb__fts_find_shadow,
    .add_shadows = sdb__fts_add_shadows,
    .rewrite = sdb__fts_rewrite,
};

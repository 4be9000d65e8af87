/* SPDX-License-Identifier: Apache-2.0 */
/* cost.h: what the planner takes work to cost. The unit is one row of a sequential table scan. */
#ifndef SDB_SQL_PLAN_COST_H
#define SDB_SQL_PLAN_COST_H

/* ---- searches ----------------------------------------------------------------------------- */

#define SEEK_COST 10.0          /* of a search in a B-tree */
#define FETCH_COST SEEK_COST    /* of reading a row that an index has found */
#define SPELLED_SEEK_COST 3.0   /* of a seek to a key nearby */
#define CANDIDATE_COST 30.0     /* of finding a row in a vector index, and fetching it */
#define CALL_COST 10.0          /* of a row in a scan that calls what an index serves */
#define LIST_SEARCH_COST 100.0  /* of searching the table behind IN, in keys that are gathered */

/* ---- access methods (method/method.h) ----------------------------------------------------- */

#define TEXT_QUERY_COST 40.0     /* of parsing a full-text query, and looking up its terms */
#define RTREE_SEARCH_COST 30.0   /* of descending an R*Tree table */
#define NEAR_SEARCH_COST 40.0    /* of beginning a search in a spatial or vector index */
#define DISTANCE_COST 20.0       /* of each row that it orders by distance */
#define DOCUMENT_COST 4.0        /* of a document that an index of its collection finds */
#define VIEW_ENTRY_COST 3.0      /* of a row of a materialized view */
#define VIEW_SORT_COST 3.0       /* of sorting one */
#define GRAPH_ROW_COST 100.0     /* of a row that a graph algorithm returns */
#define SEGMENT_SCAN_COST 100.0  /* of opening a scan of a column or series table */
#define PREDICATE_COST 0.1       /* of a row that a column table's own predicate rejects */
#define FILE_OPEN_COST 1000.0    /* of opening a CSV or JSON file */
#define FILE_ROW_COST 4.0        /* of parsing one of its rows */

/* ---- hash joins, merge joins and sorts ---------------------------------------------------- */

#define KEEP_COST 2.0      /* of storing a row in memory */
#define HASH_COST 0.3      /* of a search in a hash table */
#define GIVE_COST 0.3      /* of each row that it finds */
#define SPILL_COST 200.0   /* of a search among rows that have spilled to the file */
#define CACHED_GAIN 1.5    /* of a hash table so small that the processor's cache holds it */
#define STEP_COST 0.3      /* of a row of either side of a merge join, and of a pair */
#define MERGED_ENTRY_COST 1.5 /* more, for an entry of an index */
#define SIFTED_COST 1.0    /* of a left row that the filter of a hash join would have left out */
#define SORTED_BYTES 100.0 /* sorting so many bytes costs one unit */

/* ---- the vector engine -------------------------------------------------------------------- */

#define VECTOR_ROW_COST 0.1   /* of a row of a vector source */
#define LOADED_ROW_COST 2.0   /* of a row that a pipeline takes from a row operator */
#define RETURNED_ROW_COST 1.0 /* of a row that it gives to one */
#define RESTART_COST 1000.0   /* of a pipeline that runs for each outer row */

/* ---- planning ----------------------------------------------------------------------------- */

#define CHOICE_COST 30.0       /* of considering the paths to one source */
#define LISTS_TRIED_COST 500.0 /* a costlier plan is compared with one that joins its IN lists */
#define SAMPLED_COST 20000.0   /* a costlier plan is worth a sample of its tables */

/* ---- plans that must lose ----------------------------------------------------------------- */

#define ENDLESS_COST 1e12    /* of keeping the rows of a recursion that only a LIMIT ends */
#define NO_PLAN_COST 1e27    /* a costlier plan includes an impossible path */
#define IMPOSSIBLE_COST 1e30 /* of a path that an access method has refused */

#endif

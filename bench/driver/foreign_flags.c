/* SPDX-License-Identifier: Apache-2.0 */
/* foreign_flags.c: a classification of the flags of db_bench 7.8 and 11. */
#include "bench/driver/foreign_flags.h"

#include <string.h>

#include "bench/driver/bench_flags.h"

static const struct {
    const char *name, *value;
} defaults[] = {
    {"bgwriter_num", "0"}, {"merge_keys", "-1"}, {"num_column_families", "1"},
    {"num_multi_db", "0"}, {"value_size_distribution_type", "fixed"},
    {"same_value_percentage", "0"}, {"seek_nexts_to_delete", "0"}, {"max_scan_distance", "0"},
    {"use_uint64_comparator", "0"}, {"user_timestamp_size", "0"}, {"overwrite_probability", "0"},
    {"disposable_entries_batch_size", "0"}, {"persistent_entries_batch_size", "0"},
    {"read_random_exp_range", "0"}, {"multiread_stride", "0"}, {"finish_after_writes", "0"},
    {"writes_per_range_tombstone", "0"}, {"transaction_sleep", "0"}, {"explicit_snapshot", "0"},
    {"use_tailing_iterator", "0"}, {"prefix_same_as_start", "0"}, {"seek_missing_prefix", "0"},
    {"use_secondary_db", "0"}, {"open_as_follower", "0"}, {"env_uri", ""}, {"fs_uri", ""},
    {"simulate_hdd", "0"}, {"simulate_hybrid_fs_file", ""},
    {"fault_injection_read_after_reads", "0"}, {"options_file", ""}, {"flagfile", ""},
    {"fromenv", ""}, {"tryfromenv", ""}, {"build_info", "0"}, {"version", "0"}, {"helpshort", "0"},
    {"helpxml", "0"}, {"helppackage", "0"}, {"helpon", ""}, {"helpmatch", ""},
};

static const char inert[] =
    /* RocksDB's tuning, and the value sizes of mixgraph, which have a note of their own. */
    "*compaction* *memtable* *blob* *bytes_per_sync *write_buffer_number* *filter* *readahead* "
    "*pipelined_write *rate_limit* max_background_* max_bytes_for_level_* target_file_size_* "
    "level0_* num_levels min_level_to_compress universal_* open_files mmap_write "
    "cache_numshardbits cache_high_pri_pool_ratio compressed_cache_size row_cache_size "
    "compression_level compression_max_dict_bytes verify_checksum checksum_type format_version "
    "block_restart_interval arena_block_size bloom_locality db_write_buffer_size wal_* "
    "max_total_wal_size delayed_write_rate delete_obsolete_files_period_micros use_fsync "
    "num_*_pri_threads prefix_size keys_per_prefix use_plain_table perf_level stats_level "
    "stats_interval stats_per_interval stats_dump_period_sec report_file report_interval_seconds "
    "multiread_batched value_k value_sigma value_theta mix_max_value_size *_cache *_cache_* "
    "cache_*_pool_ratio cache_type cache_uri simcache_size tiered_adm_policy keyrange_* sine_* "
    "uncache_aggressiveness *manifest* *index* *block_align* *_data_block data_block_* "
    "metadata_block_size read_amp_bytes_per_bit uniform_cv_threshold "
    "max_write_buffer_size_to_maintain compression_manager compression_*zstd* "
    "compression_parallel_threads compression_max_dict_buffer_bytes sample_for_compression "
    "verify_compression charge_* *_max_buffer_size file_opening_threads open_files_async "
    "file_checksum *_protection_bytes_per_key paranoid_* force_consistency_checks "
    "manual_wal_flush track_and_verify_wals async_* avoid_flush_* io_uring_enabled "
    "io_dispatcher_* optimize_multiget_for_io advise_random_on_open ttl_seconds fifo_age_for_warm "
    "preclude_last_level_data_seconds preserve_internal_time_seconds "
    "min_tombstones_for_range_conversion unordered_write experimental_mempurge_threshold "
    "inplace_update_* *write_thread_* use_adaptive_mutex *max_successive_merges enable_numa "
    "enable_*_prio auto_prefix_mode total_order_seek auto_refresh_iterator_with_snapshot "
    "read_with_latest_user_timestamp *cuckoo* identity_as_first_hash hash_bucket_count "
    "use_hash_search skip_list_lookahead readonly *transaction_db transaction_set_snapshot "
    "transaction_lock_timeout skip_stats_update_on_db_open tolerate_io_errors_for_remote_dbs "
    /* Diagnostics. */
    "confidence_interval_only ops_between_duration_checks show_table_properties statistics_string "
    "stats_persist_period_sec stats_history_buffer_size persist_stats_to_disk report_bg_io_stats "
    "report_file_operations report_open_timing use_stderr_info_logger slow_usecs "
    "thread_status_per_interval *_malloc_stats allow_data_in_errors "
    "fatal_shutdown_watchdog_seconds *trace_* tab_completion_* "
    /* Parameters of workloads and flags that are refused. */
    "numdistinct mergereadpercent deletepercent mix_accesses num_hot_column_families "
    "column_family_distribution value_size_min value_size_max *multiscan* overwrite_window_size "
    "disposable_entries_* persistent_entries_* truth_db writes_before_delete_range "
    "*range_tombstone* num_*wide_columns secondary_path secondary_update_interval leader_path "
    "backup_dir restore_dir ingest_external_file_* simulate_hybrid_hdd_multipliers "
    "use_single_deletes stddev key_id_range expire_style time_range num_deletion_threads "
    "coro_jobs_per_thread openandcompact_* "
    /* The trace analyzers, which some builds link into db_bench. */
    "analyze_* *_buckets *_labels cache_sim_warmup_seconds mrc_only print_* output_* *_trace "
    "key_space_dir no_key no_print sample_ratio value_interval ";

const char *bench_foreign_flag_default(const char *name)
{
    for (size_t i = 0; i < sizeof defaults / sizeof *defaults; i++)
        if (strcmp(defaults[i].name, name) == 0) return defaults[i].value;
    return NULL;
}

bool bench_foreign_flag_is_inert(const char *name)
{
    return bench_name_matches(inert, name);
}

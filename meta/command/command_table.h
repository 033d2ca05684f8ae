/* command_table.h: every command of the catalogue, with all its properties.
 *
 * The columns of a row are:
 * 1. the name;
 * 2. the number in the log;
 * 3. the format of the first program that knew it (meta/format.h);
 * 4. NAME of its struct command_NAME, which a FIELD_LIST describes (field.h);
 * 5. NAME of the function apply_NAME;
 * 6. its enum command_kind;
 * 7. its enum command_space;
 * 8. its enum command_route;
 * 9. its enum command_effect.
 *
 * A number is never used again, and a released row never changes, because all
 * servers must apply a command alike. New behaviour needs another command.
 *
 * After a change, tests/reference.py rewrites docs/internals/CATALOGUE.md.
 */
#ifndef GODWIT_META_COMMAND_TABLE_H
#define GODWIT_META_COMMAND_TABLE_H

enum command_kind {
    /* Bookkeeping that an idle store also does, and that nobody would miss. */
    COMMAND_IS_UPKEEP,
    COMMAND_IS_CHANGE, /* moves the timeline on (command_timeline.h) */
    /* A change of who may do what, or of what must stay. The audit log gets an
     * entry with the fields that have a role. */
    COMMAND_IS_AUDITED,
};

enum command_space {
    COMMAND_FITS, /* it is taken even when disk space is low */
    COMMAND_ADDS,
};

/* Which partitions get a command that is proposed to the whole catalogue. */
enum command_route {
    /* That of its key, upload or body; otherwise the first. */
    COMMAND_TO_ONE,
    COMMAND_TO_COPY,   /* that of its key, which must be that of its source */
    COMMAND_TO_BUNDLE, /* that of its first item */
    /* From here on, a command goes to several partitions. */
    COMMAND_TO_SPLIT,      /* each gets its own items */
    COMMAND_TO_ALL,        /* the first, and then the others */
    COMMAND_TO_FIRST_LAST, /* the others, and then the first */
    COMMAND_TO_OTHERS,
    /* The first gets it, and the others get what follows from it. */
    COMMAND_TO_SHADOWS,
    COMMAND_TO_CLOCK,
    COMMAND_TO_DEVICE,
    COMMAND_TO_ERASURE,
    COMMAND_TO_PASS, /* each gets an ERASE_SHARE */
};

/* Only the proposer asks for this (meta_propose_wait). */
enum command_effect {
    COMMAND_ON_OTHER,
    /* A client can change with it how later requests are judged. Its answer
     * waits for every server's copy (cluster/spread.h). */
    COMMAND_ON_ACCESS,
};

/* clang-format off */
#define COMMAND_TABLE(X) \
    X(BUCKET_CREATE, 1, 1, bucket_create, bucket_create, AUDITED, ADDS, SHADOWS, ACCESS) \
    X(BUCKET_DELETE, 2, 1, bucket_delete, bucket_delete, AUDITED, FITS, SHADOWS, ACCESS) \
    X(OBJECT_PUT, 3, 1, object_put, object_put, CHANGE, ADDS, ONE, OTHER) \
    X(OBJECT_DELETE, 4, 1, object_delete, object_delete, AUDITED, FITS, ONE, OTHER) \
    X(OBJECTS_DELETE, 5, 1, objects_delete, objects_delete, AUDITED, FITS, SPLIT, OTHER) \
    X(OBJECT_COPY, 6, 1, object_copy, object_copy, CHANGE, ADDS, COPY, OTHER) \
    X(UPLOAD_CREATE, 7, 1, upload_create, upload_create, CHANGE, ADDS, ONE, OTHER) \
    X(PART_PUT, 8, 1, part_put, part_put, CHANGE, ADDS, ONE, OTHER) \
    X(UPLOAD_COMPLETE, 9, 1, upload_complete, upload_complete, CHANGE, ADDS, ONE, OTHER) \
    X(UPLOAD_ABORT, 10, 1, upload_abort, upload_abort, CHANGE, FITS, ONE, OTHER) \
    X(GARBAGE_DONE, 11, 1, garbage_done, garbage_done, CHANGE, FITS, SPLIT, OTHER) \
    X(LAYOUT_SET, 12, 1, layout_set, layout_set, CHANGE, FITS, ONE, OTHER) \
    X(CLUSTER_INIT, 13, 1, cluster_init, cluster_init, AUDITED, FITS, ONE, OTHER) \
    X(TOKEN_CREATE, 14, 1, token_create, token_create, AUDITED, FITS, ONE, OTHER) \
    X(TOKEN_REVOKE, 15, 1, token_revoke, token_revoke, AUDITED, FITS, ONE, OTHER) \
    X(SERVER_JOIN, 16, 1, server_join, server_join, AUDITED, FITS, ONE, OTHER) \
    X(SERVER_UPDATE, 17, 1, server_update, server_update, UPKEEP, FITS, ONE, OTHER) \
    X(SERVER_STATE, 18, 1, server_state, server_state, AUDITED, FITS, ONE, OTHER) \
    X(SERVER_REMOVE, 19, 1, server_remove, server_remove, AUDITED, FITS, ONE, OTHER) \
    X(DRIVE_ADD, 20, 1, drive_add, drive_add, CHANGE, FITS, ONE, OTHER) \
    X(DRIVE_STATE, 21, 1, drive_state, drive_state, AUDITED, FITS, ONE, OTHER) \
    X(DRIVE_WEIGHT, 22, 1, drive_weight, drive_weight, UPKEEP, FITS, ONE, OTHER) \
    X(LAYOUT_CHANGE, 23, 1, layout_change, layout_change, CHANGE, FITS, ONE, OTHER) \
    X(BUCKET_CONFIG, 24, 1, bucket_config, bucket_config, AUDITED, ADDS, SHADOWS, ACCESS) \
    X(OBJECT_TAGS, 25, 1, object_set, object_set, CHANGE, ADDS, ONE, OTHER) \
    X(OBJECT_RETAIN, 26, 1, object_set, object_set, AUDITED, FITS, ONE, OTHER) \
    X(OBJECT_HOLD, 27, 1, object_set, object_set, AUDITED, FITS, ONE, OTHER) \
    X(OBJECT_ATTRS, 28, 1, object_attrs, object_attrs, AUDITED, ADDS, ONE, OTHER) \
    X(USER_RENAME, 29, 1, user_rename, user_rename, AUDITED, FITS, ONE, ACCESS) \
    X(USER_PUT, 30, 1, user_put, user_put, AUDITED, FITS, ONE, ACCESS) \
    X(USER_REMOVE, 31, 1, user_remove, user_remove, AUDITED, FITS, ONE, ACCESS) \
    X(KEY_PUT, 32, 1, key_put, key_put, AUDITED, FITS, ONE, ACCESS) \
    X(KEY_REMOVE, 33, 1, key_remove, key_remove, AUDITED, FITS, ONE, ACCESS) \
    X(MASTER_KEY_PUT, 34, 1, master_key_put, master_key_put, AUDITED, FITS, ONE, ACCESS) \
    X(MASTER_KEY_STATE, 35, 1, master_key_state, master_key_state, AUDITED, FITS, ONE, ACCESS) \
    X(ROOT_KEY, 36, 1, root_key, root_key, AUDITED, FITS, ONE, OTHER) \
    X(GROUP_PUT, 37, 1, user_put, group_put, AUDITED, FITS, ONE, ACCESS) \
    X(GROUP_REMOVE, 38, 1, user_remove, group_remove, AUDITED, FITS, ONE, ACCESS) \
    X(GROUP_MEMBER, 39, 1, group_member, group_member, AUDITED, FITS, ONE, ACCESS) \
    X(DEVICE_PUT, 40, 1, device_put, device_put, AUDITED, FITS, ONE, ACCESS) \
    X(DEVICE_ENROLL, 41, 1, device_enroll, device_enroll, AUDITED, FITS, DEVICE, OTHER) \
    X(DEVICE_KEY, 42, 1, device_key, device_key, AUDITED, FITS, ONE, OTHER) \
    X(DEVICE_REVOKE, 43, 1, device_revoke, device_revoke, AUDITED, FITS, DEVICE, ACCESS) \
    X(DEVICE_REMOVE, 44, 1, device_remove, device_remove, AUDITED, FITS, DEVICE, ACCESS) \
    X(DEVICE_REPORT, 45, 1, device_report, device_report, UPKEEP, FITS, ONE, OTHER) \
    X(DEVICE_END, 46, 1, device_end, device_end, CHANGE, FITS, ONE, OTHER) \
    X(DEVICE_GROUP_PUT, 47, 7, device_group_put, device_group_put, AUDITED, FITS, ONE, ACCESS) \
    X(DEVICE_GROUP_REMOVE, 48, 7, device_group_remove, device_group_remove, AUDITED, FITS, ONE, ACCESS) \
    X(DEVICE_JOIN, 49, 7, device_join, device_join, AUDITED, FITS, ONE, ACCESS) \
    X(EXPIRE, 50, 1, expire, expire, CHANGE, FITS, SPLIT, OTHER) \
    X(DUE_RULES, 51, 2, due_rules, due_rules, UPKEEP, FITS, ONE, OTHER) \
    X(DUE_TIMES, 52, 2, due_times, due_times, UPKEEP, FITS, ONE, OTHER) \
    X(BODY_RECODE, 55, 1, body_recode, body_recode, CHANGE, ADDS, ONE, OTHER) \
    X(BUNDLE_MOVE, 56, 4, bundle_move, bundle_move, CHANGE, FITS, BUNDLE, OTHER) \
    X(BUNDLE_HOLE, 57, 4, bundle_hole, bundle_hole, CHANGE, FITS, ONE, OTHER) \
    X(AUDIT_APPEND, 60, 1, audit_append, audit_append, UPKEEP, FITS, ONE, OTHER) \
    X(AUDIT_CHECKPOINT, 61, 1, audit_checkpoint, audit_checkpoint, UPKEEP, FITS, ONE, OTHER) \
    X(ERASE_BEGIN, 63, 1, erase_begin, erase_begin, AUDITED, FITS, ERASURE, OTHER) \
    X(ERASE_SOME, 64, 1, erase_some, erase_some, CHANGE, FITS, PASS, OTHER) \
    X(ERASE_CANCEL, 65, 1, erase_cancel, erase_cancel, AUDITED, FITS, ALL, OTHER) \
    X(ERASE_CLEAN, 66, 1, erase_clean, erase_clean, UPKEEP, FITS, ONE, OTHER) \
    X(ERASE_SHARE, 67, 1, erase_share, erase_share, CHANGE, FITS, ONE, OTHER) \
    X(ERASE_PLACE, 68, 2, erase_place, erase_place, CHANGE, FITS, OTHERS, OTHER) \
    X(AWAY_BEGIN, 70, 8, away_begin, away_begin, CHANGE, FITS, ONE, OTHER) \
    X(AWAY_CHANGE, 71, 8, away_change, away_change, CHANGE, FITS, ONE, OTHER) \
    X(VERSION_PLACE, 72, 8, version_place, version_place, CHANGE, FITS, ONE, OTHER) \
    X(CLASS_PUT, 73, 8, class_put, class_put, AUDITED, FITS, ONE, ACCESS) \
    X(CLOCK_VOTE, 80, 1, clock_vote, clock_vote, UPKEEP, FITS, CLOCK, OTHER) \
    X(CLOCK_FOLLOW, 81, 3, clock_vote, clock_follow, UPKEEP, FITS, CLOCK, OTHER) \
    X(CLOCK_SET_BACK, 82, 3, clock_set_back, clock_set_back, AUDITED, FITS, ALL, OTHER) \
    X(BUCKET_RECORD, 83, 8, bucket_record, bucket_record, AUDITED, FITS, ONE, OTHER) \
    X(MOVE_WATCH, 84, 8, move_watch, move_watch, CHANGE, FITS, ONE, OTHER) \
    X(BUCKET_SHADOW, 90, 1, bucket_shadow, bucket_shadow, UPKEEP, FITS, ONE, OTHER) \
    X(BUCKET_CLOSE, 91, 1, bucket_close, bucket_close, CHANGE, FITS, ONE, OTHER) \
    X(EVENT_TARGET, 95, 1, event_target, event_target, AUDITED, FITS, FIRST_LAST, OTHER) \
    X(EVENT_TARGET_REMOVE, 96, 1, event_target_remove, event_target_remove, AUDITED, FITS, ALL, OTHER) \
    X(EVENT_SENT, 97, 1, event_sent, event_sent, UPKEEP, FITS, ONE, OTHER) \
    X(GROUP_RENAME, 98, 1, user_rename, group_rename, AUDITED, FITS, ONE, ACCESS) \
    X(ROOT_ACCOUNT, 99, 3, root_account, root_account, CHANGE, FITS, ONE, OTHER) \
    X(REMOTE_PUT, 100, 5, remote_put, remote_put, AUDITED, FITS, ONE, OTHER) \
    X(REMOTE_REMOVE, 101, 5, remote_remove, remote_remove, AUDITED, FITS, ONE, OTHER) \
    X(OWED_TOLD, 102, 5, owed_told, owed_told, UPKEEP, FITS, ONE, OTHER) \
    X(OWED_WALK, 103, 5, owed_walk, owed_walk, CHANGE, FITS, ONE, OTHER) \
    X(BUCKET_SHARE, 104, 8, bucket_share, bucket_share, AUDITED, FITS, ONE, OTHER) \
    X(OWED_HISTORY, 105, 8, owed_walk, owed_walk, AUDITED, FITS, ONE, OTHER) \
    X(SITE_ITEMS, 106, 8, site_items, site_items, AUDITED, FITS, ONE, OTHER) \
    X(USAGE_COUNT, 110, 6, usage_count, usage_count, UPKEEP, FITS, ONE, OTHER) \
    X(LIMIT_SET, 111, 6, limit_set, limit_set, AUDITED, FITS, ONE, ACCESS) \
    X(ALLOWANCE_LOWER, 112, 6, allowance, allowance, UPKEEP, FITS, ONE, OTHER) \
    X(ALLOWANCE_SET, 113, 6, allowance, allowance, UPKEEP, FITS, ONE, OTHER) \
    X(KEY_SET, 130, 7, key_set, key_set, AUDITED, FITS, ONE, ACCESS) \
    X(KEY_USED, 131, 7, key_used, key_used, UPKEEP, ADDS, ONE, OTHER) \
    X(USER_REMOVE_IF, 132, 8, user_remove_if, user_remove_if, AUDITED, FITS, ONE, ACCESS) \
    X(DEVICE_PUT_IF, 140, 8, device_put_if, device_put_if, AUDITED, FITS, ONE, ACCESS) \
    X(DEVICE_GROUP_IF, 141, 8, device_group_if, device_group_if, AUDITED, FITS, ONE, ACCESS) \
    X(DEVICE_GROUP_POLICY_IF, 142, 11, device_group_if, device_group_policy_if, AUDITED, FITS, ONE, ACCESS) \
    X(DEVICE_GROUP_BOTH_IF, 174, 15, device_group_if, device_group_both_if, AUDITED, FITS, ONE, ACCESS) \
    X(FETCH_ASK, 143, 12, fetch_ask, fetch_ask, AUDITED, ADDS, ONE, OTHER) \
    X(FETCH_CANCEL, 144, 12, fetch_cancel, fetch_cancel, AUDITED, FITS, ONE, OTHER) \
    X(DEVICE_KEPT, 145, 12, device_kept, device_kept, UPKEEP, FITS, ONE, OTHER) \
    X(TIMELINE_BEGIN, 150, 9, timeline_begin, timeline_begin, UPKEEP, FITS, ONE, OTHER) \
    X(DOUBT_RAISE, 151, 9, doubt_raise, doubt_raise, UPKEEP, FITS, ONE, OTHER) \
    X(DELETION_RESUME, 152, 9, deletion_resume, deletion_resume, AUDITED, FITS, ONE, OTHER) \
    X(DOUBT_FORGET, 153, 9, doubt_forget, doubt_forget, UPKEEP, FITS, ONE, OTHER) \
    X(ERASE_AGAIN, 154, 9, erase_again, erase_again, AUDITED, FITS, ONE, OTHER) \
    X(ACCOUNT_TERMS, 155, 9, account_terms, account_terms, AUDITED, FITS, ONE, ACCESS) \
    X(BUNDLE_REWRITE, 160, 9, bundle_move, bundle_move, CHANGE, FITS, BUNDLE, OTHER) \
    X(PURGE_ASK, 161, 9, purge_ask, purge_ask, UPKEEP, FITS, ONE, OTHER) \
    X(PURGE_TELL, 162, 9, purge_tell, purge_tell, UPKEEP, FITS, ONE, OTHER) \
    X(BACKUP_MADE, 163, 9, backup_made, backup_made, UPKEEP, FITS, ONE, OTHER) \
    X(TARGET_USERS, 170, 9, target_users, target_users, AUDITED, FITS, ONE, OTHER) \
    X(USERS_FOLLOW, 171, 9, users_follow, users_follow, AUDITED, FITS, ONE, OTHER) \
    X(EVENT_HOLD, 172, 9, event_hold, event_hold, UPKEEP, FITS, ONE, OTHER) \
    X(FOLDERS_FORGET, 173, 15, folders_forget, folders_forget, UPKEEP, FITS, ONE, OTHER) \
    X(SECRETS_REPLACE, 180, 9, secrets_replace, secrets_replace, UPKEEP, FITS, ONE, OTHER) \
    X(REVOCATIONS_MERGE, 185, 11, revocations_merge, revocations_merge, CHANGE, FITS, ONE, OTHER) \
    X(DEVICE_CLAIM, 186, 15, device_claim, device_claim, UPKEEP, ADDS, ONE, OTHER) \
    X(DEVICE_APPROVE, 187, 15, device_approve, device_approve, AUDITED, FITS, DEVICE, ACCESS) \
    X(OWED_SKIPPED, 190, 9, owed_told, owed_skipped, UPKEEP, FITS, ONE, OTHER) \
    X(OWED_UNSENT, 191, 9, owed_walk, owed_walk, CHANGE, FITS, ONE, OTHER) \
    X(OWED_LOCK, 192, 11, owed_lock, owed_lock, UPKEEP, FITS, ONE, OTHER) \
    X(OWED_LOCKS, 193, 11, owed_locks, owed_locks, UPKEEP, FITS, ONE, OTHER) \
    X(OWED_AGAIN, 195, 9, owed_again, owed_again, CHANGE, FITS, ONE, OTHER) \
    X(REPLICA_MARK, 196, 9, replica_mark, replica_mark, CHANGE, FITS, ONE, OTHER) \
    X(REPLICA_LACKING, 197, 14, replica_lacking, replica_lacking, CHANGE, FITS, ONE, OTHER) \
    X(FOLDERS_NOTE, 198, 14, folders_note, folders_note, UPKEEP, FITS, ONE, OTHER) \
    X(MOVE_REPAIR, 200, 9, move_repair, move_repair, CHANGE, FITS, ONE, OTHER) \
    X(OBJECT_RESEAL, 201, 9, object_reseal, object_reseal, AUDITED, ADDS, ONE, OTHER) \
    X(UPLOAD_RESEAL, 202, 9, upload_reseal, upload_reseal, AUDITED, ADDS, ONE, OTHER) \
    X(EVENT_SET_ASIDE, 205, 9, event_set_aside, event_set_aside, UPKEEP, FITS, ONE, OTHER) \
    X(EVENT_REQUEUE, 206, 9, event_requeue, event_requeue, UPKEEP, FITS, ONE, OTHER) \
    X(EVENT_RETRY, 207, 9, event_retry, event_retry, AUDITED, FITS, ALL, OTHER) \
    X(EVENT_DROP, 208, 9, event_retry, event_drop, AUDITED, FITS, ALL, OTHER) \
    X(ERASE_REQUEST, 210, 11, erase_begin, erase_begin, AUDITED, FITS, ERASURE, OTHER) \
    X(ERASE_RESERVE, 211, 11, erase_reserve, erase_reserve, CHANGE, FITS, ONE, OTHER) \
    X(ERASE_INTERIM, 212, 11, erase_interim, erase_interim, CHANGE, FITS, FIRST_LAST, OTHER) \
    X(LEDGER_ADD, 213, 11, ledger_add, ledger_add, CHANGE, FITS, ONE, OTHER) \
    X(LEDGER_ERASE, 214, 11, ledger_erase, ledger_erase, CHANGE, FITS, SPLIT, OTHER) \
    X(RECEIPT_ERASED, 215, 11, receipt_erased, receipt_erased, CHANGE, FITS, ONE, OTHER) \
    X(RECEIPT_WAITING, 216, 11, receipt_waiting, receipt_waiting, CHANGE, FITS, ONE, OTHER) \
    X(RECEIPT_RESULT, 217, 11, receipt_result, receipt_result, CHANGE, FITS, ONE, OTHER) \
    X(REMOTE_PUT_CA, 220, 9, remote_put_ca, remote_put_ca, AUDITED, FITS, ONE, OTHER) \
    X(REMOTE_IDENTITY, 221, 10, remote_identity, remote_identity, AUDITED, FITS, ONE, OTHER) \
    X(MIGRATION_SET, 225, 14, migration_set, migration_set, CHANGE, FITS, ONE, OTHER) \
    X(SERVER_RETURN, 230, 9, server_return, server_return, AUDITED, FITS, ONE, OTHER) \
    X(FOLLOW_SET, 235, 9, follow_set, follow_set, AUDITED, FITS, ONE, OTHER) \
    X(FOLLOW_STOP, 236, 9, follow_stop, follow_stop, AUDITED, FITS, ONE, OTHER) \
    X(FOLLOW_DONE, 237, 9, follow_done, follow_done, UPKEEP, FITS, ONE, OTHER) \
    X(SHARES_RENEW, 240, 9, shares_renew, shares_renew, UPKEEP, FITS, ONE, OTHER) \
    X(UNDONE_ADD, 241, 13, undone_add, undone_add, UPKEEP, FITS, ONE, OTHER) \
    X(PROOF_SET, 245, 14, proof_set, proof_set, UPKEEP, FITS, ONE, OTHER) \
    X(WALK_SET, 248, 14, walk_set, walk_set, UPKEEP, FITS, ONE, OTHER)
/* clang-format on */

#endif

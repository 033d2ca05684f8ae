/* command_table.h: every command of the catalogue.
 *
 * X(name, number in the log, format of the program that first knew it
 * (format.h), who decodes it: decode_<...>, what applies it: apply_<...>)
 *
 * A number is never used again, and a command never changes its meaning: what
 * is to be done otherwise is another command.
 */
#ifndef GODWIT_META_COMMAND_TABLE_H
#define GODWIT_META_COMMAND_TABLE_H

/* clang-format off */
#define COMMAND_TABLE(X)                                      \
    X(BUCKET_CREATE, 1, 1, object, bucket_create)             \
    X(BUCKET_DELETE, 2, 1, object, bucket_delete)             \
    X(OBJECT_PUT, 3, 1, object, object_put)                   \
    X(OBJECT_DELETE, 4, 1, object, object_delete)             \
    X(OBJECTS_DELETE, 5, 1, object, objects_delete)           \
    X(OBJECT_COPY, 6, 1, object, object_copy)                 \
    X(UPLOAD_CREATE, 7, 1, object, upload_create)             \
    X(PART_PUT, 8, 1, object, part_put)                       \
    X(UPLOAD_COMPLETE, 9, 1, object, upload_complete)         \
    X(UPLOAD_ABORT, 10, 1, object, upload_abort)              \
    X(GARBAGE_DONE, 11, 1, object, garbage_done)              \
    X(LAYOUT_SET, 12, 1, object, layout_set)                  \
    X(CLUSTER_INIT, 13, 1, cluster, cluster_init)             \
    X(TOKEN_CREATE, 14, 1, cluster, token_create)             \
    X(TOKEN_REVOKE, 15, 1, cluster, token_revoke)             \
    X(SERVER_JOIN, 16, 1, cluster, server_join)               \
    X(SERVER_RETURN, 230, 9, cluster, server_return)          \
    X(SERVER_UPDATE, 17, 1, cluster, server_update)           \
    X(SERVER_STATE, 18, 1, cluster, server_state)             \
    X(SERVER_REMOVE, 19, 1, cluster, server_remove)           \
    X(DRIVE_ADD, 20, 1, cluster, drive_add)                   \
    X(DRIVE_STATE, 21, 1, cluster, drive_state)               \
    X(DRIVE_WEIGHT, 22, 1, cluster, drive_weight)             \
    X(LAYOUT_CHANGE, 23, 1, cluster, layout_change)           \
    X(BUCKET_CONFIG, 24, 1, object, bucket_config)            \
    X(OBJECT_TAGS, 25, 1, object, object_set)                 \
    X(OBJECT_RETAIN, 26, 1, object, object_set)               \
    X(OBJECT_HOLD, 27, 1, object, object_set)                 \
    X(OBJECT_ATTRS, 28, 1, object, object_attrs)              \
    X(USER_RENAME, 29, 1, user, user_rename)                  \
    X(USER_PUT, 30, 1, user, user_put)                        \
    X(USER_REMOVE, 31, 1, user, user_remove)                  \
    X(KEY_PUT, 32, 1, user, key_put)                          \
    X(KEY_REMOVE, 33, 1, user, key_remove)                    \
    X(MASTER_KEY_PUT, 34, 1, master_key, master_key_put)      \
    X(MASTER_KEY_STATE, 35, 1, master_key, master_key_state)  \
    X(ROOT_KEY, 36, 1, root_key, root_key)                    \
    X(GROUP_PUT, 37, 1, group, group_put)                     \
    X(GROUP_REMOVE, 38, 1, group, group_remove)               \
    X(GROUP_MEMBER, 39, 1, group, group_member)               \
    X(DEVICE_PUT, 40, 1, device, device_put)                  \
    X(DEVICE_ENROLL, 41, 1, device, device_enroll)            \
    X(DEVICE_KEY, 42, 1, device, device_key)                  \
    X(DEVICE_REVOKE, 43, 1, device, device_revoke)            \
    X(DEVICE_REMOVE, 44, 1, device, device_remove)            \
    X(DEVICE_REPORT, 45, 1, device, device_report)            \
    X(DEVICE_END, 46, 1, device, device_end)                  \
    X(DEVICE_GROUP_PUT, 47, 7, device, device_group_put)      \
    X(DEVICE_GROUP_REMOVE, 48, 7, device, device_group_drop)  \
    X(DEVICE_JOIN, 49, 7, device, device_join)                \
    X(DEVICE_PUT_IF, 140, 8, device, device_put_if)           \
    X(DEVICE_GROUP_IF, 141, 8, device, device_group_if)       \
    X(EXPIRE, 50, 1, object, expire)                          \
    X(DUE_RULES, 51, 2, object, due_rules)                    \
    X(DUE_TIMES, 52, 2, object, due_times)                    \
    X(BODY_RECODE, 55, 1, object, body_recode)                \
    X(BUNDLE_MOVE, 56, 4, bundle, bundle_move)                \
    X(BUNDLE_HOLE, 57, 4, bundle, bundle_hole)                \
    X(BUNDLE_REWRITE, 160, 9, bundle, bundle_move)            \
    X(AUDIT_APPEND, 60, 1, audit, audit_append)               \
    X(AUDIT_CHECKPOINT, 61, 1, audit, audit_checkpoint)       \
    X(ERASE_BEGIN, 63, 1, erase, erase_begin)                 \
    X(ERASE_SOME, 64, 1, erase, erase_some)                   \
    X(ERASE_CANCEL, 65, 1, erase, erase_cancel)               \
    X(ERASE_CLEAN, 66, 1, erase, erase_clean)                 \
    X(ERASE_SHARE, 67, 1, erase, erase_some)                  \
    X(ERASE_PLACE, 68, 2, erase, erase_place)                 \
    X(AWAY_BEGIN, 70, 8, away, away_begin)                    \
    X(AWAY_CHANGE, 71, 8, away, away_change)                  \
    X(VERSION_PLACE, 72, 8, away, version_place)              \
    X(CLASS_PUT, 73, 8, away, class_put)                      \
    X(CLOCK_VOTE, 80, 1, cluster, clock_vote)                 \
    X(CLOCK_FOLLOW, 81, 3, cluster, clock_follow)             \
    X(CLOCK_SET_BACK, 82, 3, cluster, clock_set_back)         \
    X(BUCKET_RECORD, 83, 8, record, bucket_record)            \
    X(MOVE_WATCH, 84, 8, move, move_watch)                    \
    X(BUCKET_SHADOW, 90, 1, partition, bucket_shadow)         \
    X(BUCKET_CLOSE, 91, 1, partition, bucket_close)           \
    X(EVENT_TARGET, 95, 1, event, event_target)               \
    X(EVENT_TARGET_REMOVE, 96, 1, event, event_target_remove) \
    X(EVENT_SENT, 97, 1, event, event_sent)                   \
    X(GROUP_RENAME, 98, 1, group, group_rename)               \
    X(ROOT_ACCOUNT, 99, 3, user, root_account)                \
    X(REMOTE_PUT, 100, 5, link, remote_put)                   \
    X(REMOTE_PUT_CA, 220, 9, link, remote_put)                \
    X(REMOTE_REMOVE, 101, 5, link, remote_remove)             \
    X(OWED_TOLD, 102, 5, link, owed_told)                     \
    X(OWED_WALK, 103, 5, link, owed_walk)                     \
    X(BUCKET_SHARE, 104, 8, link, bucket_share)               \
    X(OWED_HISTORY, 105, 8, link, owed_walk)                  \
    X(OWED_SKIPPED, 190, 9, link, owed_skipped)               \
    X(OWED_UNSENT, 191, 9, link, owed_walk)                   \
    X(OWED_AGAIN, 195, 9, mend, owed_again)                   \
    X(REPLICA_MARK, 196, 9, mend, replica_mark)               \
    X(SITE_ITEMS, 106, 8, site, site_items)                   \
    X(TIMELINE_BEGIN, 150, 9, timeline, timeline_begin)       \
    X(DOUBT_RAISE, 151, 9, doubt, doubt_raise)                \
    X(DELETION_RESUME, 152, 9, doubt, deletion_resume)        \
    X(DOUBT_FORGET, 153, 9, doubt, doubt_forget)              \
    X(ERASE_AGAIN, 154, 9, erase, erase_again)                \
    X(PURGE_ASK, 161, 9, purge, purge_ask)                    \
    X(PURGE_TELL, 162, 9, purge, purge_tell)                  \
    X(BACKUP_MADE, 163, 9, backup, backup_made)               \
    X(SHARES_RENEW, 240, 9, shares, shares_renew)             \
    X(ACCOUNT_TERMS, 155, 9, account_terms, account_terms)    \
    X(TARGET_USERS, 170, 9, task, target_users)               \
    X(USERS_FOLLOW, 171, 9, task, users_follow)               \
    X(EVENT_HOLD, 172, 9, task, event_hold)                   \
    X(EVENT_SET_ASIDE, 205, 9, refused, event_set_aside)      \
    X(EVENT_REQUEUE, 206, 9, refused, event_requeue)          \
    X(EVENT_RETRY, 207, 9, refused, event_retry)              \
    X(EVENT_DROP, 208, 9, refused, event_drop)                \
    X(SECRETS_REPLACE, 180, 9, secrets, secrets_replace)      \
    X(MOVE_REPAIR, 200, 9, away, version_place)               \
    X(FOLLOW_SET, 235, 9, follow, follow_set)                 \
    X(FOLLOW_STOP, 236, 9, follow, follow_stop)               \
    X(FOLLOW_DONE, 237, 9, follow, follow_done)               \
    X(USAGE_COUNT, 110, 6, usage, usage_count)                \
    X(LIMIT_SET, 111, 6, usage, limit_set)                    \
    X(ALLOWANCE_LOWER, 112, 6, usage, allowance)              \
    X(ALLOWANCE_SET, 113, 6, usage, allowance)                \
    X(KEY_SET, 130, 7, key, key_set)                          \
    X(KEY_USED, 131, 7, key, key_used)                        \
    X(USER_REMOVE_IF, 132, 8, user, user_remove_if)
/* clang-format on */

#endif

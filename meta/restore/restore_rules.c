#include "meta/restore/restore_rules.h"

#include "base/check.h"

#define KEPT RESTORE_KEPT
#define UNDONE RESTORE_UNDONE
#define REFUSED RESTORE_REFUSED

/* The outcomes are those of a plain restore, of one to a moment, of one that
 * revives users, and of a rejoin. */
static const struct restore_rule rules[CHANGE_KINDS] = {
    [CHANGE_ERASURE] = {"Erasures and their receipts",
                        {KEPT, KEPT, KEPT, KEPT}},
    [CHANGE_VERSION_LOCK] = {"Retention periods and legal holds, with the "
                             "later versions that they protect",
                             {KEPT, KEPT, KEPT, UNDONE}},
    [CHANGE_BUCKET_LOCK] =
        {"Object Lock, or the holds and minimum retentions of a Godwit policy, "
         "on a bucket that the backup has",
         {KEPT, REFUSED, KEPT, UNDONE}},
    [CHANGE_LOCKED_BUCKET] =
        {"New buckets with Object Lock or a Godwit policy, but without their "
         "replication",
         {KEPT, KEPT, KEPT, UNDONE}},
    [CHANGE_MASTER_KEY] = {"New master keys, and rotations of the root key",
                           {KEPT, KEPT, KEPT, UNDONE}},
    [CHANGE_DESTINATION] = {"The record of the other stores that have copies "
                            "from a link, a migration or a continuous backup, "
                            "which the receipts of erasures need",
                            {KEPT, KEPT, KEPT, UNDONE}},
    [CHANGE_REVOCATION] =
        {"Removals of users, groups, memberships and access keys",
         {KEPT, KEPT, UNDONE, KEPT}},
    [CHANGE_ACCESS] = {"All other changes of [access](#withdrawn-access), "
                       "whether they grant or restrict",
                       {KEPT, KEPT, UNDONE, UNDONE}},
    [CHANGE_OBJECT] = {"Writes and deletions of objects and buckets, except "
                       "for erasures and for what a lock protects",
                       {UNDONE, UNDONE, UNDONE, UNDONE}},
    [CHANGE_SETTING] =
        {"Settings that this table does not name elsewhere, such as lifecycle "
         "rules, limits, and new remotes and event targets",
         {UNDONE, UNDONE, UNDONE, UNDONE}},
    [CHANGE_FETCH] = {"Requests for recordings that devices keep, and the "
                      "cancellations of those requests",
                      {UNDONE, UNDONE, UNDONE, UNDONE}},
    [CHANGE_HARDWARE] = {"New servers and drives",
                         {UNDONE, UNDONE, UNDONE, UNDONE}},
};

const struct restore_rule *restore_rule_of(enum restore_change change)
{
    CHECK(change < CHANGE_KINDS);
    return &rules[change];
}

bool restore_keeps(enum restore_mode mode, enum restore_change change)
{
    CHECK(mode < RESTORE_MODES);
    return restore_rule_of(change)->outcomes[mode] == KEPT;
}

#include "meta/command/command_access.h"

bool command_access_changes(enum command_type type)
{
    switch (type) {
        case COMMAND_BUCKET_CREATE:
        case COMMAND_BUCKET_DELETE:
        case COMMAND_BUCKET_CONFIG:
        case COMMAND_USER_PUT:
        case COMMAND_USER_RENAME:
        case COMMAND_USER_REMOVE:
        case COMMAND_USER_REMOVE_IF:
        case COMMAND_ACCOUNT_TERMS:
        case COMMAND_KEY_PUT:
        case COMMAND_KEY_SET:
        case COMMAND_KEY_REMOVE:
        case COMMAND_GROUP_PUT:
        case COMMAND_GROUP_RENAME:
        case COMMAND_GROUP_REMOVE:
        case COMMAND_GROUP_MEMBER:
        case COMMAND_MASTER_KEY_PUT:
        case COMMAND_MASTER_KEY_STATE:
        case COMMAND_DEVICE_PUT:
        case COMMAND_DEVICE_PUT_IF:
        case COMMAND_DEVICE_JOIN:
        case COMMAND_DEVICE_REVOKE:
        case COMMAND_DEVICE_REMOVE:
        case COMMAND_DEVICE_GROUP_PUT:
        case COMMAND_DEVICE_GROUP_IF:
        case COMMAND_DEVICE_GROUP_POLICY_IF:
        case COMMAND_DEVICE_GROUP_REMOVE:
            return true;
        default:
            return false;
    }
}

#include "policy/aws_names.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "policy/s3_actions.h"

constexpr size_t NAME_SIZE = 80;

/* In these lists, a space follows each name. */
static const char iam_actions[] =
    "AcceptDelegationRequest AcquireRole AddClientIDToOpenIDConnectProvider "
    "AddRoleToInstanceProfile AddUserToGroup AssociateDelegationRequest "
    "AttachGroupPolicy AttachRolePolicy AttachUserPolicy ChangePassword "
    "CreateAccessKey CreateAccountAlias CreateDelegationRequest CreateGroup "
    "CreateInstanceProfile CreateLoginProfile CreateOpenIDConnectProvider "
    "CreatePolicy CreatePolicyVersion CreateRole CreateSAMLProvider "
    "CreateServiceLinkedRole CreateServiceSpecificCredential CreateUser "
    "CreateVirtualMFADevice CreateWorkloadIdentityProvider "
    "CreateWorkloadIdentityProviderOutboundSigner "
    "CreateWorkloadIdentityTemplate DeactivateMFADevice DeleteAccessKey "
    "DeleteAccountAlias DeleteAccountPasswordPolicy DeleteCloudFrontPublicKey "
    "DeleteGroup DeleteGroupPolicy DeleteInstanceProfile DeleteLoginProfile "
    "DeleteOpenIDConnectProvider DeletePolicy DeletePolicyVersion DeleteRole "
    "DeleteRolePermissionsBoundary DeleteRolePolicy DeleteSAMLProvider "
    "DeleteSSHPublicKey DeleteServerCertificate DeleteServiceLinkedRole "
    "DeleteServiceSpecificCredential DeleteSigningCertificate DeleteUser "
    "DeleteUserPermissionsBoundary DeleteUserPolicy DeleteVirtualMFADevice "
    "DeleteWorkloadIdentityProvider "
    "DeleteWorkloadIdentityProviderOutboundSigner "
    "DeleteWorkloadIdentityProviderResourcePolicy "
    "DeleteWorkloadIdentityTemplate "
    "DeleteWorkloadIdentityTemplateAttestationPolicy DetachGroupPolicy "
    "DetachRolePolicy DetachUserPolicy DisableOrganizationLevelResources "
    "DisableOrganizationsRootCredentialsManagement "
    "DisableOrganizationsRootSessions DisableOutboundWebIdentityFederation "
    "DisableWorkloadIdentityProviderOutboundSigner EnableMFADevice "
    "EnableOrganizationLevelResources "
    "EnableOrganizationsRootCredentialsManagement "
    "EnableOrganizationsRootSessions EnableOutboundWebIdentityFederation "
    "EnableWorkloadIdentityProviderOutboundSigner GenerateCredentialReport "
    "GenerateOrganizationsAccessReport GenerateServiceLastAccessedDetails "
    "GetAccessKeyLastUsed GetAccountAuthorizationDetails "
    "GetAccountEmailAddress GetAccountName GetAccountPasswordPolicy "
    "GetAccountProperties GetAccountSummary GetCloudFrontPublicKey "
    "GetContextKeysForCustomPolicy GetContextKeysForPrincipalPolicy "
    "GetCredentialReport GetDelegationRequest GetGroup GetGroupPolicy "
    "GetHumanReadableSummary GetInstanceProfile GetLoginProfile GetMFADevice "
    "GetOpenIDConnectProvider GetOrganizationsAccessReport "
    "GetOutboundWebIdentityFederationInfo GetPolicy GetPolicyVersion GetRole "
    "GetRolePolicy GetRoleTemplateVersion GetSAMLProvider GetSSHPublicKey "
    "GetServerCertificate GetServiceLastAccessedDetails "
    "GetServiceLastAccessedDetailsWithEntities "
    "GetServiceLinkedRoleDeletionStatus GetUser GetUserPolicy "
    "GetWorkloadIdentityProvider GetWorkloadIdentityProviderDeletionStatus "
    "GetWorkloadIdentityProviderResourcePolicy GetWorkloadIdentityTemplate "
    "GetWorkloadIdentityTemplateAttestationPolicy ListAccessKeys "
    "ListAccountAliases ListAttachedGroupPolicies ListAttachedRolePolicies "
    "ListAttachedUserPolicies ListCloudFrontPublicKeys ListDelegationRequests "
    "ListEntitiesForPolicy ListGroupPolicies ListGroups ListGroupsForUser "
    "ListInstanceProfileTags ListInstanceProfiles ListInstanceProfilesForRole "
    "ListMFADeviceTags ListMFADevices ListOpenIDConnectProviderTags "
    "ListOpenIDConnectProviders ListOrganizationsFeatures ListPolicies "
    "ListPoliciesGrantingServiceAccess ListPolicyTags ListPolicyVersions "
    "ListRolePolicies ListRoleTags ListRoles ListSAMLProviderTags "
    "ListSAMLProviders ListSSHPublicKeys ListSTSRegionalEndpointsStatus "
    "ListServerCertificateTags ListServerCertificates "
    "ListServiceSpecificCredentials ListSigningCertificates ListUserPolicies "
    "ListUserTags ListUsers ListVirtualMFADevices "
    "ListWorkloadIdentityProviderOutboundSigners "
    "ListWorkloadIdentityProviderTags ListWorkloadIdentityProviders "
    "ListWorkloadIdentityTemplateTags ListWorkloadIdentityTemplates PassRole "
    "PutAccountProperties PutGroupPolicy PutRolePermissionsBoundary "
    "PutRolePolicy PutUserPermissionsBoundary PutUserPolicy "
    "PutWorkloadIdentityProviderResourcePolicy "
    "PutWorkloadIdentityTemplateAttestationPolicy RejectDelegationRequest "
    "RemoveClientIDFromOpenIDConnectProvider RemoveRoleFromInstanceProfile "
    "RemoveUserFromGroup ResetServiceSpecificCredential ResyncMFADevice "
    "SendDelegationToken SetDefaultPolicyVersion SetSTSRegionalEndpointStatus "
    "SetSecurityTokenServicePreferences SimulateCustomPolicy "
    "SimulatePrincipalPolicy TagInstanceProfile TagMFADevice "
    "TagOpenIDConnectProvider TagPolicy TagRole TagSAMLProvider "
    "TagServerCertificate TagUser TagWorkloadIdentityProvider "
    "TagWorkloadIdentityTemplate UntagInstanceProfile UntagMFADevice "
    "UntagOpenIDConnectProvider UntagPolicy UntagRole UntagSAMLProvider "
    "UntagServerCertificate UntagUser UntagWorkloadIdentityProvider "
    "UntagWorkloadIdentityTemplate UpdateAccessKey UpdateAccountEmailAddress "
    "UpdateAccountName UpdateAccountPasswordPolicy UpdateAssumeRolePolicy "
    "UpdateCloudFrontPublicKey UpdateDelegationRequest UpdateGroup "
    "UpdateLoginProfile UpdateOpenIDConnectProvider "
    "UpdateOpenIDConnectProviderThumbprint UpdateRole UpdateRoleDescription "
    "UpdateSAMLProvider UpdateSSHPublicKey UpdateServerCertificate "
    "UpdateServiceSpecificCredential UpdateSigningCertificate UpdateUser "
    "UpdateWorkloadIdentityProviderOutboundSigner UploadCloudFrontPublicKey "
    "UploadSSHPublicKey UploadServerCertificate UploadSigningCertificate ";
static const char sts_actions[] =
    "AssumeRole AssumeRoleWithSAML AssumeRoleWithWebIdentity AssumeRoot "
    "DecodeAuthorizationMessage GetAccessKeyInfo GetCallerIdentity "
    "GetCertificate GetDelegatedAccessToken GetFederationToken "
    "GetScopedCredentials GetServiceBearerToken GetSessionToken "
    "GetTrustBundles GetWebIdentityToken IssueWorkloadIdentityContext "
    "SetContext SetSourceIdentity TagGetWebIdentityToken TagSession ";
static const char global_keys[] =
    "AssumedRoot CalledVia CalledViaAWSMCP CalledViaFirst CalledViaLast "
    "ChatbotSourceArn Ec2InstanceSourcePrivateIPv4 Ec2InstanceSourceVpc "
    "IsMcpServiceAction MultiFactorAuthAge PrincipalOrgID PrincipalOrgPaths "
    "PrincipalServiceName PrincipalServiceNamesList ResourceOrgID "
    "ResourceOrgPaths RoleSessionName SourceIdentity SourceOrgID "
    "SourceOrgPaths SourceOwner SourceVpc SourceVpcArn SourceVpce "
    "ViaAWSMCPService VpcSourceIp VpceAccount VpceOrgID VpceOrgPaths ";
static const char s3_keys[] =
    "AccessGrantScope AccessGrantsInstanceArn AccessGrantsLocationScope "
    "AccessPointNetworkOrigin AccessPointTag/* BucketTag/* "
    "DataAccessPointAccount DataAccessPointArn ExistingJobOperation "
    "ExistingJobPriority JobSuspendedCause RequestJobOperation "
    "RequestJobPriority destinationRegion isReplicationPauseRequest "
    "resourceArnBeingAuthorized ";
static const char iam_keys[] =
    "AWSServiceName AssociatedResourceArn DelegationDuration "
    "DelegationRequestOwner FIDO-* NotificationChannel OrganizationsPolicyId "
    "PassedToService PermissionsBoundary RegisterSecurityKey "
    "ServiceSpecificCredentialAgeDays ServiceSpecificCredentialServiceName "
    "TemplateArn ";
static const char sts_keys[] =
    "AWSServiceName DurationSeconds IdentityTokenAudience RequestContext/* "
    "RequestContextProviders SigningAlgorithm SourceIdentity TaskPolicyArn "
    "TransitiveTagKeys ";

/* The wildcards are those of @text if it @is_pattern, and else the list's. */
static bool has(const char *service, const char *list, const char *text,
                bool is_pattern)
{
    for (size_t len; *list != '\0'; list += len + (list[len] == ' ')) {
        char name[NAME_SIZE];
        len = strcspn(list, " ");
        CHECK(strlen(service) + 1 + len < sizeof name);
        snprintf(name, sizeof name, "%s:%.*s", service, (int)len, list);
        if (fnmatch(is_pattern ? text : name, is_pattern ? name : text,
                    FNM_CASEFOLD | FNM_NOESCAPE) == 0) {
            return true;
        }
    }
    return false;
}

bool aws_names_has_action(const char *action)
{
    const char *name;

    if (strchr(action, '[') != nullptr) { /* no wildcard in a policy */
        return false;
    }
    for (size_t i = 0; (name = s3_action_name(i)) != nullptr; i++) {
        if (has("s3", name, action, true)) {
            return true;
        }
    }
    return has("iam", iam_actions, action, true) ||
           has("sts", sts_actions, action, true);
}

bool aws_names_has_key(const char *key)
{
    return has("aws", global_keys, key, false) ||
           has("s3", s3_keys, key, false) || has("iam", iam_keys, key, false) ||
           has("sts", sts_keys, key, false);
}

/** Names for Godwit's own packages. They may change in any release. */

export { allowsByClientId } from './acl/acl-rule.ts';
export { covers, overlaps } from './acl/filter-relations.ts';
export { mosquittoAclParser } from './acl/mosquitto-acl.ts';
export { RuleIndex } from './acl/rule-index.ts';
export { certificateNames } from './certificate/certificate-authenticator.ts';
export {
  issuedCertificateMark,
  issuedCertificateRefusal,
} from './certificate/issued-certificate.ts';
export { subjectFormats } from './certificate/spell-subject.ts';
export { joinedMethod } from './chain/joined-method.ts';
export { FileFaultError } from './file-fault-error.ts';
export { audienceFault } from './jwt/audience-fault.ts';
export { publicKey, secretKey } from './jwt/file-key.ts';
export { clearTextFault } from './ldap/clear-text-fault.ts';
export { nameAttribute } from './ldap/name-attribute.ts';
export { SharedParser } from './parse-once.ts';
export { algorithmFault } from './password/hex-hash.ts';
export { mosquittoHash } from './password/mosquitto-hash.ts';
export { scramHash } from './password/scram-hash.ts';
export { userNameFault, userParser, withoutUser, withUser } from './password/user-file.ts';
export { PasswordFile } from './password/user-list.ts';
export { checkUser } from './password/user-record.ts';
export { UserStore } from './password/user-store.ts';
export { storedUserRefusal, type UserTenant, withStoredUser } from './password/with-stored-user.ts';
export { SqlQuery } from './sql/sql-query.ts';

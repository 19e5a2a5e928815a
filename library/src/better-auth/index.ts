/** `synod/better-auth`: stores the users and sessions of Better Auth in actors. */
export { authActors, type SynodAdapterOptions, synodAdapter } from './adapter.ts'
export { findMember, type Membership } from './members.ts'
export { TransactionConflict } from './storage.ts'

/** `synod/better-auth`: stores the users and sessions of Better Auth in actors. */
export { type SynodAdapterOptions, synodAdapter } from './adapter.ts'
export { TransactionConflict } from './buffered-storage.ts'
export { authActors } from './tables.ts'

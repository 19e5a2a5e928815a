/** A row of each model that holds credentials. Every credential starts with `secretPrefix`. */
import { apiKey } from '@better-auth/api-key'
import type { BetterAuthOptions } from 'better-auth'
import { deviceAuthorization, jwt, twoFactor } from 'better-auth/plugins'
import type { App } from '../application/application.ts'
import { authActors, synodAdapter } from './index.ts'

export const secretPrefix = 'hush-'

const options = {
  session: { modelName: 'logins', fields: { token: 'cookie' } },
  rateLimit: { storage: 'database' },
  plugins: [twoFactor(), apiKey(), jwt(), deviceAuthorization()],
} satisfies BetterAuthOptions

const secrets = {
  session: ['token'],
  account: ['password', 'accessToken', 'refreshToken', 'idToken'],
  verification: ['identifier', 'value'],
  rateLimit: ['key'],
  apikey: ['key'],
  twoFactor: ['secret', 'backupCodes'],
  jwks: ['privateKey'],
  deviceCode: ['deviceCode', 'userCode'],
}

export const secretActors = authActors(options)

/** The ID of each row is `row`, and those that have a user belong to `ann`. Returns the actor types. */
export async function storeSecrets(app: App): Promise<string[]> {
  const adapter = synodAdapter(app)(options)
  for (const [model, fields] of Object.entries(secrets)) {
    const values = Object.fromEntries(fields.map(field => [field, secretPrefix + field]))
    await adapter.create({ model, data: { id: 'row', userId: 'ann', ...values }, forceAllowId: true })
  }
  return Object.keys(secrets).map(model => `auth.${model === 'session' ? 'logins' : model}`)
}

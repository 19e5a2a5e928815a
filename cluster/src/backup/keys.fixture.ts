/** Keys for encrypted backups, for tests outside this package. */
import { generateX25519Identity, identityToRecipient } from 'age-encryption'

export async function createKeyPair(): Promise<{ identity: string; recipient: string }> {
  const identity = await generateX25519Identity()
  return { identity, recipient: await identityToRecipient(identity) }
}

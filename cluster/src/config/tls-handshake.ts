/** A TLS handshake in memory, so that OpenSSL checks a certificate as the other end of a connection would. */
import { duplexPair } from 'node:stream'
import { connect, createServer, type SecureContextOptions, type TlsOptions } from 'node:tls'
import { avoidLegacyCertificates } from './x509.ts'

/**
 * Resolves to the reason if the handshake fails. The client verifies the server's chain, but not its host name. With
 * `requestCert`, the server verifies the client's chain too.
 */
export async function tryHandshake(
  serverOptions: TlsOptions,
  clientOptions: SecureContextOptions,
): Promise<string | undefined> {
  const [serverEnd, clientEnd] = duplexPair()
  const fail = (role: string, reason: unknown): string => `as a ${role} certificate: ${reason}`
  const explain = (error: Error & { readonly reason?: string }): string =>
    fail('server', error.reason ?? error.message)
  const server = createServer({ ...serverOptions, rejectUnauthorized: false })
  const accepted = new Promise<string | undefined>(resolve => {
    server.on('tlsClientError', error => resolve(explain(error)))
    server.on('secureConnection', socket => {
      socket.on('error', () => socket.destroy())
      const isRejected = serverOptions.requestCert === true && !socket.authorized
      resolve(isRejected ? fail('client', socket.authorizationError) : undefined)
    })
  })
  const client = avoidLegacyCertificates(
    connect({
      ...clientOptions,
      socket: clientEnd,
      rejectUnauthorized: true,
      checkServerIdentity: () => undefined,
    }),
  )
  const connected = new Promise<string | undefined>(resolve => {
    client.on('error', error => resolve(explain(error))).on('secureConnect', () => resolve(undefined))
  })
  server.emit('connection', serverEnd)
  // After a failure at one end, the other may never finish.
  const problem = (await Promise.race([connected, accepted])) ?? (await connected) ?? (await accepted)
  client.destroy()
  serverEnd.destroy()
  return problem
}

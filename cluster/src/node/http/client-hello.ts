/**
 * Reads the start of a connection without consuming it (RFC 8446 §4.1.2). The result only selects a TLS server, which
 * parses the input again. The callbacks of `node:tls` cannot do this: they need an extension, keep a default certificate
 * of another key type, and cannot request a client certificate.
 */
import type { Socket } from 'node:net'

export interface ClientHello {
  readonly serverName?: string | undefined
  /** The protocols that the client offers with ALPN. */
  readonly protocols: readonly string[]
}

/** The content type of a handshake record. No HTTP request begins with it. */
const handshakeRecord = 22
const recordHeaderBytes = 5
const messageHeaderBytes = 4
const versionAndRandomBytes = 34
const extensionTypes = { serverName: 0, alpn: 16 }
const maxBytes = 32_768
const maxRecords = 64
const timeoutMs = 60_000

/** For a malformed or oversized message. OpenSSL decides about it. */
const unreadable: ClientHello = { protocols: [] }

/** Leaves the socket paused, with its input unread. */
export function peekClientHello(socket: Socket, then: (hello: ClientHello | 'plaintext') => void): void {
  const close = (): void => void socket.destroy()
  const timer = setTimeout(close, timeoutMs).unref()
  const stop = (): void => {
    clearTimeout(timer)
    socket.off('data', onData).off('end', close).off('close', stop)
  }
  let input = Buffer.alloc(0)
  const onData = (chunk: Buffer): void => {
    input = Buffer.concat([input, chunk])
    const hello = parseClientHello(input)
    if (hello === 'incomplete') return
    stop()
    socket.pause().unshift(input)
    then(hello)
  }
  socket.on('data', onData).on('end', close).on('close', stop).resume()
}

export function parseClientHello(input: Buffer): ClientHello | 'plaintext' | 'incomplete' {
  if (input[0] !== handshakeRecord) return 'plaintext'
  const fragments: Buffer[] = []
  let messageBytes = 0
  for (let start = 0; start + recordHeaderBytes <= input.length; ) {
    const end = start + recordHeaderBytes + input.readUInt16BE(start + 3)
    if (input[start] !== handshakeRecord || end > maxBytes || fragments.length === maxRecords)
      return unreadable
    if (end > input.length) break
    fragments.push(input.subarray(start + recordHeaderBytes, end))
    messageBytes += end - start - recordHeaderBytes
    const bodyBytes = Buffer.concat(fragments, messageHeaderBytes).readUIntBE(1, 3)
    if (messageBytes >= messageHeaderBytes + bodyBytes) return parseMessage(Buffer.concat(fragments))
    start = end
  }
  return 'incomplete'
}

function parseMessage(message: Buffer): ClientHello {
  const body = new Reader(message.subarray(messageHeaderBytes + versionAndRandomBytes))
  // Skips the session ID, the cipher suites and the compression methods.
  for (const lengthBytes of [1, 2, 1]) body.vector(lengthBytes)
  const extensions = body.vector(2)
  const protocols: string[] = []
  let serverName: string | undefined
  while (extensions.rest.length > 0) {
    const type = extensions.integer(2)
    const list = extensions.vector(2).vector(2)
    // The only type of name is 0.
    if (type === extensionTypes.serverName && list.integer(1) === 0)
      serverName = list.vector(2).rest.toString()
    while (type === extensionTypes.alpn && list.rest.length > 0)
      protocols.push(list.vector(1).rest.toString())
  }
  return { serverName, protocols }
}

/** Past the end of its input, it returns zeros and empty vectors. */
class Reader {
  rest: Buffer

  constructor(input: Buffer) {
    this.rest = input
  }

  integer(bytes: number): number {
    return this.#take(bytes).reduce((value, byte) => value * 256 + byte, 0)
  }

  vector(lengthBytes: number): Reader {
    return new Reader(this.#take(this.integer(lengthBytes)))
  }

  #take(bytes: number): Buffer {
    const taken = this.rest.subarray(0, bytes)
    this.rest = this.rest.subarray(bytes)
    return taken
  }
}

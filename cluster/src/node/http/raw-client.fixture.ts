/** A client that sends exact bytes over one connection. */
import { connect, type Socket } from 'node:net'

export interface Sending {
  /** Closes its sending half after the last byte, as `nc -N` does, and continues reading. */
  readonly half?: true
}

/** Resolves to all received data when the server has closed the connection. */
export function exchange(port: number, bytes: string | Buffer, { half }: Sending = {}): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = open(port)
    const received: Buffer[] = []
    socket.on('data', data => received.push(data))
    socket.once('error', reject)
    socket.setTimeout(60_000, () => socket.destroy(new Error(`still open after ${Buffer.concat(received)}`)))
    socket.once('close', () => resolve(Buffer.concat(received).toString('latin1')))
    if (half === true) socket.end(bytes)
    else socket.write(bytes)
  })
}

export function open(port: number): Socket {
  return connect({ port, host: '127.0.0.1', allowHalfOpen: true }).once('end', function (this: Socket) {
    this.end()
  })
}

/** The answers in order. Each has a length, except possibly the last. */
export function answersIn(text: string): { readonly status: number; readonly body: string }[] {
  const end = text.indexOf('\r\n\r\n')
  if (end < 0) return []
  const head = text.slice(0, end)
  const status = Number(head.split(' ')[1])
  const from = end + 4
  const length = /content-length: (\d+)/i.exec(head)?.[1]
  const to =
    status < 200 || status === 204 ? from : length === undefined ? text.length : from + Number(length)
  return [{ status, body: text.slice(from, to) }, ...answersIn(text.slice(to))]
}

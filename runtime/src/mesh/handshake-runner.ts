/** Runs the handshake on a new WebSocket, within a deadline. */
import type { RawData, WebSocket } from 'ws'
import { closeCodes, Refusal, reasonText } from './close-codes.ts'
import type { Handshake, Met } from './handshake.ts'

const maxMessageBytes = 16_384

/** A peer that ignores the close frame must not keep the socket open. */
const closeTimeoutMs = 1_000

/** Calls `onDone` at most once, before any other message is read. A failure closes the socket. Returns an abort function. */
export function runHandshake(
  socket: WebSocket,
  handshake: Handshake,
  deadlineMs: number,
  onDone: (met: Met) => void,
): (refusal: Refusal) => void {
  const deadline = setTimeout(() => {
    abort(new Refusal('tooSlow', `no handshake within ${deadlineMs} ms: is that port a node of the mesh?`))
  }, deadlineMs)
  const stop = () => {
    clearTimeout(deadline)
    socket.off('message', onMessage)
    socket.off('close', stop)
  }
  const abort = (refusal: Refusal) => {
    stop()
    closeWith(socket, refusal)
  }
  const onMessage = (data: RawData, isBinary: boolean) => {
    try {
      const step = handshake.receive(textOf(data, isBinary))
      if (step.say !== undefined) socket.send(step.say)
      if (step.met === undefined) return
      stop()
      onDone(step.met)
    } catch (error) {
      if (!(error instanceof Refusal)) throw error
      abort(error)
    }
  }
  socket.on('message', onMessage)
  socket.on('close', stop)
  return abort
}

function closeWith(socket: WebSocket, refusal: Refusal): void {
  socket.close(closeCodes[refusal.why], reasonText(refusal.message))
  const timeout = setTimeout(() => socket.terminate(), closeTimeoutMs)
  socket.once('close', () => clearTimeout(timeout))
}

function textOf(data: RawData, isBinary: boolean): string {
  if (isBinary || !Buffer.isBuffer(data))
    throw new Refusal('notAFrame', 'expected a text frame for the handshake')
  if (data.length > maxMessageBytes)
    throw new Refusal('notAFrame', `a handshake message can have at most ${maxMessageBytes} bytes`)
  return data.toString('utf8')
}

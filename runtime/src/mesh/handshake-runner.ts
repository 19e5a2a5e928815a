/**
 * Plays the handshake over a fresh WebSocket, within a deadline. No other message is read before the handshake is
 * complete.
 */
import type { RawData, WebSocket } from 'ws'
import { closeCodes, Refusal, reasonText } from './close-codes.ts'
import type { Handshake, Met } from './handshake.ts'

/** The longest message of a handshake. */
const maxWords = 16_384

/** A peer that does not answer our closing must not keep the socket open. */
const closingMs = 1_000

/**
 * Calls `met` at most once, before any further message of the socket is read. If the handshake fails, the socket
 * closes. Returns a function that breaks the handshake off.
 */
export function greet(
  socket: WebSocket,
  handshake: Handshake,
  deadlineMs: number,
  met: (met: Met) => void,
): (refusal: Refusal) => void {
  const deadline = setTimeout(() => {
    breakOff(new Refusal('tooSlow', `no handshake within ${deadlineMs} ms: is that port a node of the mesh?`))
  }, deadlineMs)
  const stop = () => {
    clearTimeout(deadline)
    socket.off('message', hear)
    socket.off('close', stop)
  }
  const breakOff = (refusal: Refusal) => {
    stop()
    refuse(socket, refusal)
  }
  const hear = (data: RawData, isBinary: boolean) => {
    try {
      const step = handshake.receive(textOf(data, isBinary))
      if (step.say !== undefined) socket.send(step.say)
      if (step.met === undefined) return
      stop()
      met(step.met)
    } catch (error) {
      if (!(error instanceof Refusal)) throw error
      breakOff(error)
    }
  }
  socket.on('message', hear)
  socket.on('close', stop)
  return breakOff
}

function refuse(socket: WebSocket, refusal: Refusal): void {
  socket.close(closeCodes[refusal.why], reasonText(refusal.message))
  const giveUp = setTimeout(() => socket.terminate(), closingMs)
  socket.once('close', () => clearTimeout(giveUp))
}

function textOf(data: RawData, isBinary: boolean): string {
  if (isBinary || !Buffer.isBuffer(data))
    throw new Refusal('notAFrame', 'expected a text frame for the handshake')
  if (data.length > maxWords)
    throw new Refusal('notAFrame', `a handshake message can have at most ${maxWords} bytes`)
  return data.toString('utf8')
}

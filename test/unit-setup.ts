/**
 * Runs before each unit test file, and raises the timeouts of clients to the hang timeout. Client and server
 * share one process here, and after a stall its timers fire before its sockets are read.
 */
import { Socket } from 'node:net'
import { pollTimeoutMs } from './timeouts.ts'

const extend = (ms: number): number => (ms > 0 ? Math.max(ms, pollTimeoutMs) : ms)

// The files of a worker share these globals.
const configured = Symbol.for('synod.networkTimeouts')
if (!(configured in Socket)) {
  const { timeout } = AbortSignal
  const { setTimeout } = Socket.prototype
  AbortSignal.timeout = ms => timeout(extend(ms))
  Socket.prototype.setTimeout = function (ms, callback) {
    const isServerSide = Boolean(Reflect.get(this, 'server'))
    return setTimeout.call(this, isServerSide ? ms : extend(ms), callback)
  }
  Object.assign(Socket, { [configured]: true })
}

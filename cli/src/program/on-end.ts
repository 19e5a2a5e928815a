/** For commands that must clean up after themselves, however they end. */
import { parent } from '@synod/cluster/process/parent.ts'
import { outliveReader } from './closed-pipe.ts'

const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/**
 * Calls `stop` on Ctrl-C, and when the reader of the output or the parent is gone. The function that it returns ends
 * this.
 */
export function onEnd(stop: () => void): () => void {
  outliveReader()
  process.stdout.on('error', stop)
  for (const signal of signals) process.on(signal, stop)
  const forgetParent = parent.onLost(stop)
  return () => {
    forgetParent()
    for (const signal of signals) process.off(signal, stop)
  }
}

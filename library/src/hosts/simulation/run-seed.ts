/** Runs one seed of a program, with a recording if it is wanted, and says how to repeat a failure. */

import { writeFileSync } from 'node:fs'
import { messages } from '@synod/actors'
import { IndefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import { clusterLine } from '@synod/cluster/config/command.ts'
import { described } from '@synod/cluster/recording/described.ts'
import { withCode } from '@synod/runtime/protocol'
import { Recording } from '@synod/runtime/simulation'
import { describeError, type ErrorPrinter } from './error-printer.ts'
import { type ClusterOptions, type Programs, playSeed } from './play-seed.ts'
import type { SimulateOptions } from './simulate.ts'

export async function runSeed(
  seed: number,
  { record, failOnBackgroundErrors = true, ...options }: SimulateOptions & { readonly callers?: number },
  programs: Programs,
  printer: ErrorPrinter,
): Promise<void> {
  const recording = record === undefined ? undefined : new Recording(messages, { describe: described })
  const onBackgroundError: ClusterOptions['onBackgroundError'] = (error, fail) => {
    if (failOnBackgroundErrors)
      fail(withCode(new Error(describeError(seed, error)), 'SYNOD_SIMULATION_FAILED'))
    else printer.print(seed, error)
  }
  try {
    await playSeed({ ...options, seed, recording, onBackgroundError }, programs)
  } catch (error) {
    const { message, cause = error } = error as Error
    recording?.note('simulation', 'broken promise', { error: message })
    // [AP113] Test runners show the diff and the location of their own errors.
    if (options.faults === false && (options.seeds ?? 1) === 1) throw cause
    const isUsual = cause instanceof Unavailable || cause instanceof IndefiniteError
    const text = [message, ...(isUsual ? [usual] : []), nextSteps(seed, record)].join('\n\n')
    throw withCode(new Error(text, { cause }), 'SYNOD_SIMULATION_FAILED')
  } finally {
    if (record !== undefined && recording !== undefined)
      writeFileSync(record, Buffer.concat(recording.blocks()))
  }
}

const usual = 'Calls can also fail like this in production. Handle the error, or raise `deadlineMs`.'

function nextSteps(seed: number, record: string | undefined): string {
  const file = record ?? `seed-${seed}.rec`
  const again = `To reproduce it: simulate({ …, from: ${seed}, seeds: 1, record: '${file}' }, …)`
  const look = record === undefined ? 'Then inspect the recording' : 'To inspect the recording'
  return `${again}\n${look}: ${clusterLine('open', file)}`
}

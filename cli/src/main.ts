#!/usr/bin/env node
/** `pnpm cluster …` */
import { enableCompileCache } from 'node:module'
import { beginWithNodeFlags } from '@synod/cluster/process/node-flags.ts'

// Restart with the right flags first; loading the rest before that would be wasted.
if (process.argv[2] === 'node') beginWithNodeFlags()
// Before anything else is loaded, so that the next start of this code is faster.
enableCompileCache()
const { endWithReader } = await import('./program/closed-pipe.ts')
endWithReader()
const { endWithRunner } = await import('./program/package-runner.ts')
endWithRunner()
const { run } = await import('./program/program.ts')
process.exitCode = await run(process.argv.slice(2))
// The user's module may have opened a connection pool or started a timer, which would keep the process alive.
if (process.argv.some(argument => /^--module(=|$)/.test(argument)))
  process.stderr.write('', () => process.stdout.write('', () => process.exit()))

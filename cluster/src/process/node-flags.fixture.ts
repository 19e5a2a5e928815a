/**
 * Prints the heap limit that V8 set for this process, including the young generation. With `as a node`, it first
 * applies a node's flags.
 */
import { getHeapStatistics } from 'node:v8'
import { beginWithNodeFlags } from './node-flags.ts'

if (process.argv[2] === 'as a node') beginWithNodeFlags()

console.log(JSON.stringify({ pid: process.pid, limitBytes: getHeapStatistics().heap_size_limit }))

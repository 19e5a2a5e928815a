/** Prints the median duration of an fsync, in milliseconds. The file never changes, so the disk adds little noise. */
import { fsyncSync, openSync } from 'node:fs'
import { percentile } from '../figures/value.ts'
import { scriptArgument } from '../harness/children.ts'

const descriptor = openSync(scriptArgument<{ file: string }>().file, 'w')
const durationsMs = Array.from({ length: 200 }, () => {
  const startMs = performance.now()
  fsyncSync(descriptor)
  return performance.now() - startMs
})
process.stdout.write(JSON.stringify(percentile(durationsMs, 0.5)))

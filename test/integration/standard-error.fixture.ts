/** Logs when its input ends, and exits in the same tick. The argument is the number of additional long entries. */
import { text } from 'node:stream/consumers'
import { withStandardError } from '../../cluster/src/node/logging/standard-error.ts'

await text(process.stdin)
const log = withStandardError(
  () => undefined,
  'n1',
  () => true,
)
log('info', 'ready')
for (let restarts = 1; restarts <= 100; restarts++) log('error', 'failed', { why: 'a', restarts })
log('error', 'failed', { why: 'b' })
for (let entry = 0; entry < Number(process.argv[2]); entry++) log('warn', `${entry}`.padEnd(4_000))
process.exit(7)

/** A single process that prints the number and the time of each acknowledged write. Argument: `join` options as JSON. */
import { setTimeout } from 'node:timers/promises'
import { actor, join } from '../../library/src/index.ts'

const Counter = actor({ type: 'counters', state: () => ({ count: 0 }), on: { add: state => ++state.count } })
const app = await join({ actors: [Counter], ...JSON.parse(process.argv[2] ?? '') })
for (;;) {
  console.log(`${await app.get(Counter, 'confidential').add()} ${Date.now()}`)
  await setTimeout(20)
}

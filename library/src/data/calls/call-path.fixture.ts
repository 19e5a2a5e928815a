/**
 * A program that prints the functions of the library and the client that every write runs, one per line. Its argument is
 * an empty data folder.
 *
 * Periodic work would overlap more writes on a slower machine, so the clock and the timers stop during the measurement. Work
 * that has already begun may overlap some writes, so only the functions that all of them have in common count.
 */
import { Session } from 'node:inspector/promises'

const writes = 30
const source = new URL('../../../../', import.meta.url).href

let stoppedAtMs: number | undefined
const realNow = performance.now.bind(performance)
performance.now = () => stoppedAtMs ?? realNow()
for (const name of ['setTimeout', 'setInterval'] as const) {
  const schedule = globalThis[name]
  const stoppable = (run: (...args: unknown[]) => void, delayMs: number, ...args: unknown[]): unknown =>
    schedule(() => stoppedAtMs === undefined && run(...args), delayMs)
  Object.assign(globalThis, { [name]: stoppable })
}

const session = new Session()
session.connect()
await session.post('Profiler.enable')
await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false })

/** The functions that have run since the previous call. */
async function takeFunctions(): Promise<Set<string>> {
  const { result } = await session.post('Profiler.takePreciseCoverage')
  const names = new Set<string>()
  for (const { url, functions } of result) {
    const file = url.replace(source, '')
    if (url === import.meta.url || !/^(library\/src|cluster\/src\/client)\//.test(file)) continue
    for (const { functionName, ranges } of functions)
      if (ranges[0]?.count) names.add(`${file}@${ranges[0].startOffset} ${functionName}`)
  }
  return names
}

// V8 counts precisely only in code that is loaded after the coverage has started.
const { actor, join } = await import('../../index.ts')
const Meter = actor({
  type: 'meters',
  alwaysStore: true,
  state: () => ({ total: 0 }),
  on: { add: (meter, { amount }: { amount: number }) => (meter.total += amount) },
})
const app = await join({ actors: [Meter], data: process.argv[2] as string, deadlineMs: 60_000 })
const write = (): Promise<number> => app.get(Meter, 'a').add({ amount: 1 })

// The first write creates the row, which takes another path.
await write()
stoppedAtMs = realNow()
await takeFunctions()
let common: string[] | undefined
for (let count = 0; count < writes; count++) {
  await write()
  const functions = await takeFunctions()
  common = (common ?? [...functions]).filter(name => functions.has(name))
}
// A graceful shutdown would need the timers.
process.stdout.write(`${common?.sort().join('\n')}\n`, () => process.exit())

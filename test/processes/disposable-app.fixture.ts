/** An application that appends the lines of its input to one actor, and prints each result. Its argument is a JSON object. */
import { createServer } from 'node:http'
import { registerHooks } from 'node:module'
import { createInterface } from 'node:readline'
import { applyPatches } from '../contract/patches.ts'

const { options, port, library, clockOffsetMs = 0, patches = [] } = JSON.parse(process.argv[2] ?? '')
const { now } = Date
Date.now = () => now() + clockOffsetMs
registerHooks({
  load(url, context, nextLoad) {
    const loaded = nextLoad(url, context)
    return url.endsWith('.ts')
      ? { ...loaded, source: applyPatches(patches, url, String(loaded.source)) }
      : loaded
  },
})
const { actor, join }: typeof import('../../library/src/index.ts') = await import(
  library ?? '../../library/src/index.ts'
)

const Journal = actor({
  type: 'journals',
  alwaysStore: true,
  state: () => ({ entries: [] as string[] }),
  on: {
    append(state, entry: string) {
      if (entry !== '') state.entries.push(entry)
      return [...state.entries]
    },
  },
})
const server = createServer()
const { isBroken, ...joinOptions } = options
const app = await join({ actors: [Journal], server, ...joinOptions })
if (isBroken) throw new Error('a setting is missing')
if (port !== undefined) server.listen(port, '127.0.0.1')
process.once('SIGTERM', () => app.leave().then(() => process.exit()))
await app.ready
for await (const line of createInterface(process.stdin)) {
  const call = line.startsWith('backup ')
    ? app.backup(line.slice(7)).then(() => [])
    : app.get(Journal, 'one').append(line)
  console.log(JSON.stringify(await call.catch((error: Error) => error.message)))
}

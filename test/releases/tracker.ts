/** A process of an issue tracker, with the library of any release. It runs the commands that its parent sends. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import { createRequire } from 'node:module'
import type { Application } from '../../library/src/application/application.ts'
import type { LooseActor, LooseState } from '../../library/src/data/queries/loose-types.fixture.ts'
import type * as current from '../../library/src/index.ts'
import { issueOf, type Schema } from './tracker-schema.ts'

export interface TrackerStart {
  /** The path of a file in the library, which resolves the name `synod`. */
  readonly library: string
  readonly schema: Schema
  readonly data: string
  /** It is added to the default in seconds, so that this differs between two quick starts. */
  readonly startNumber?: number
  readonly cluster: {
    readonly name: string
    readonly members: Record<string, string>
    readonly secret: string
  }
}

export type TrackerCommand =
  | { readonly type: 'create' | 'update'; readonly key: string; readonly fields: LooseState }
  | { readonly type: 'find'; readonly index: string; readonly value: unknown }
  | { readonly type: 'storedIds'; readonly names: readonly string[] }
  | { readonly type: 'fillLog' }

const {
  library: path,
  schema,
  data,
  startNumber,
  cluster,
}: TrackerStart = JSON.parse(process.argv[2] as string)
const library: typeof current = createRequire(path)('synod')
const Issue: LooseActor = issueOf(library, schema, startNumber)
const Padding = library.actor({ type: 'padding', state: () => ({ text: '' }) })
const server = createServer()
await once(server.listen(Number(cluster.members[cluster.name]?.split(':')[1]), '127.0.0.1'), 'listening')
const app = await library.join({
  actors: [Issue, Padding],
  data,
  deadlineMs: 60_000,
  ...cluster,
  server,
})

/** Writes enough to start a checkpoint (RP20). */
async function fillLog(): Promise<void> {
  const padding = app.get(Padding, 'only')
  await padding.create({})
  for (let count = 0; count < 24; count++) await padding.update({ text: String(count).padEnd(800_000) })
  await padding.delete()
}

/** A message cannot carry a range, so a plain object stands for one. */
function searchOf({ value }: { readonly value: unknown }): unknown {
  if (value === null) return library.isNull
  return value?.constructor === Object ? library.range(value as object) : value
}

async function run(command: TrackerCommand): Promise<unknown> {
  if (command.type === 'fillLog') return fillLog()
  if (command.type === 'find')
    return (await app.find(Issue, command.index, searchOf(command) as never)).map(({ key }) => key)
  if (command.type === 'storedIds') {
    // [UQ9] Until it reads the record again, a process keeps the index of a constraint that it has since redefined.
    await app.constraints.list()
    // A replica gives an index a new ID whenever it builds it.
    const changeStream = (app as unknown as Application).wiring.groups.all[0]?.changeStream
    return command.names.map(name => Object(changeStream?.storedIndex(name)?.identity).id)
  }
  return app.get(Issue, command.key)[command.type](command.fields)
}

process.on('message', async (command: TrackerCommand) => process.send?.({ result: await run(command) }))
process.on('disconnect', () => process.exit())
process.send?.({ result: 'ready' })

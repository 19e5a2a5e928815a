/**
 * A process of an application. It signs sheets without pause, each time with a new name, and reports every signature
 * that was answered and every change that it sees.
 */
import { createServer } from 'node:http'
import { setTimeout } from 'node:timers/promises'
import { join, Unavailable } from '@synod/library'
import { NextSheet, Sheet, sheets } from './sheet.ts'

export interface Start {
  readonly name: string
  readonly members: Readonly<Record<string, string>>
  readonly address: string
  readonly data: string
  readonly secret: string
  readonly acceptedSecret?: string
  /** Runs the changed code. */
  readonly isNext: boolean
  /** Changes after this point are reported. */
  readonly after: number | undefined
}
export type Report =
  | { readonly type: 'ready' }
  | { readonly type: 'quiet' }
  | { readonly type: 'signed'; readonly sheet: string; readonly by: string }
  | {
      readonly type: 'changed'
      readonly point: number
      /** Of each sheet that changed. */
      readonly names: readonly (readonly string[])[]
      readonly isSnapshot: boolean
    }

const callers = 8
const { name, members, address, data, secret, acceptedSecret, isNext, after } = JSON.parse(
  process.argv[2] ?? '',
) as Start
const List = isNext ? NextSheet : Sheet
const tell = (report: Report) => process.send?.(report)

const server = createServer((_request, response) => response.end(`hello from ${name}`))
server.listen(Number(address.split(':')[1]), '127.0.0.1')
const app = await join({
  name,
  members,
  address,
  data,
  server,
  actors: [List],
  secret,
  acceptedSecret,
  deadlineMs: 30_000,
})

let isOver = false
async function follow(): Promise<void> {
  for await (const { actors, point, isSnapshot } of app.watch(
    List,
    '',
    after === undefined ? {} : { after },
  )) {
    // An update that only changes `isStale` repeats the previous point.
    if (!isSnapshot && actors.length === 0) continue
    tell({ type: 'changed', point, names: actors.map(({ state }) => state.names), isSnapshot })
  }
}

/** Repeats what did not happen, as a client would. */
async function hasSigned(sheet: string, by: string): Promise<boolean> {
  try {
    await app.get(List, sheet).sign({ by })
    return true
  } catch (error) {
    if (error instanceof Unavailable) return false
    throw error
  }
}

async function sign(caller: number): Promise<void> {
  for (let count = 0; !isOver; count++) {
    const by = `${name}.${process.pid}.${caller}.${count}`
    const sheet = sheets[(caller + count) % sheets.length] ?? ''
    while (!(await hasSigned(sheet, by))) {
      if (isOver) return
      await setTimeout(10)
    }
    tell({ type: 'signed', sheet, by })
  }
}

await app.ready
tell({ type: 'ready' })
const work = [follow(), ...Array.from({ length: callers }, (_, caller) => sign(caller))]
/**
 * First `rest`: no more signatures. Then `leave`, once all members rest, because the last calls need a majority.
 * `leaveForGood` is for a process that signs.
 */
process.on('message', async (order: 'rest' | 'leave' | 'leaveForGood') => {
  if (order === 'leaveForGood') {
    await app.leave({ forGood: true })
    isOver = true
    await Promise.all(work)
    process.exit()
  }
  isOver = true
  await Promise.all(work.slice(1))
  if (order === 'rest') return tell({ type: 'quiet' })
  await app.leave()
  await work[0]
  process.exit()
})

/** One slot of a log in full: its commands, and the request that the first one serves. */
import { answered, askAll, type FoundCluster, type FoundRequests } from '@synod/cli'
import { z } from 'zod'
import { nameOfRequest } from '../../shared/request-names.ts'
import { Unreadable, view } from '../views/view.ts'
import { type CommandView, commandView } from './command-lines.ts'
import { readLog } from './read-log.ts'

export interface SlotView {
  readonly chosen: boolean
  /** When it was proposed, by the leader's clock. 0 if it holds nothing. */
  readonly atMs: number
  /** False for a viewer, whose commands have no lines. */
  readonly hasValues: boolean
  readonly commands: readonly CommandView[]
  /** How many commands are left out. */
  readonly more: number
  /** The request of the first command. */
  readonly request?: { readonly title: string; readonly trace: string }
}

const maxCommands = 3

export const slot = view({
  query: z.strictObject({ group: z.string(), slot: z.coerce.number().int().min(1) }),
  everyMs: 2_000,
  isFinal: ({ chosen }: SlotView) => chosen,
  async read({ group, slot: number }, { cluster }): Promise<SlotView> {
    const found = await cluster.running()
    const hasValues = cluster.role === 'operator'
    const logs = await readLog(found, group, number, number, hasValues)
    const entries = logs.flatMap(({ slots }) => slots)
    const entry = entries.find(({ chosen }) => chosen) ?? entries[0]
    if (entry === undefined) {
      const isOld = logs.some(({ base }) => number <= base)
      throw new Unreadable(
        404,
        isOld
          ? `Slot ${number} was applied and has been removed by log compaction.`
          : `Slot ${number} is empty.`,
      )
    }
    const { chosen, wallMs, commands } = entry
    const tx = commands[0]?.tx ?? commands[0]?.commit?.[0]?.tx ?? commands[0]?.finished?.[0]?.tx
    const request = tx === undefined ? undefined : await requestOf(found, tx, wallMs)
    return {
      chosen,
      hasValues,
      atMs: wallMs,
      commands: commands.slice(0, maxCommands).map(commandView),
      more: Math.max(0, commands.length - maxCommands),
      ...(request !== undefined && { request }),
    }
  },
})

/** A request ends soon after its slot was proposed. */
const maxMs = 60_000

async function requestOf(found: FoundCluster, tx: string, atMs: number): Promise<SlotView['request']> {
  const responses = await askAll<FoundRequests>(
    found,
    `/requests?limit=1&from=${atMs - maxMs}&to=${atMs + maxMs}&about=${encodeURIComponent(tx)}`,
  )
  const request = answered(responses).flatMap(({ answer }) => answer.requests)[0]
  return request === undefined ? undefined : { title: nameOfRequest(request), trace: request.traceId }
}

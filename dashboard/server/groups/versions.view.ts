/** Which version of each key the replicas of a set have, for keys without a log. */
import { answered, askAll } from '@synod/cli'
import { z } from 'zod'
import { Unreadable, view } from '../views/view.ts'

export interface VersionsView {
  /** Key → node → version. The first keys of each replica, without deleted ones. */
  readonly keys: Readonly<Record<string, Readonly<Record<string, number>>>>
}

export const versions = view({
  query: z.strictObject({ set: z.string() }),
  everyMs: 1_000,
  async read({ set }, { cluster }): Promise<VersionsView> {
    const { replicaSets = {} } = await cluster.overview()
    const members = Object.keys(replicaSets[set]?.members ?? {})
    if (members.length === 0) throw new Unreadable(404, `Unknown replica set ${set}.`)
    const running = await cluster.running()
    const nodes = running.nodes.filter(({ id }) => members.includes(id))
    const path = `/versions/${encodeURIComponent(set)}`
    const responses = answered(await askAll<Readonly<Record<string, number>>>({ ...running, nodes }, path))
    if (responses.length === 0) throw new Unreadable(503, `No replica of ${set} is responding.`)
    const keys: Record<string, Record<string, number>> = {}
    for (const { id, answer } of responses) {
      for (const [key, version] of Object.entries(answer)) keys[key] = { ...keys[key], [id]: version }
    }
    return { keys }
  },
})

/** The groups, and the node that leads each of them, as the nodes report it. */
import type { Cluster } from './cluster.ts'

export interface Led {
  /** Without the nodes that do not answer. */
  readonly by: ReadonlyMap<string, readonly string[]>
  readonly groups: number
  /** How many groups have a leader. */
  readonly led: number
}

interface Row {
  readonly group: string
  readonly role?: string
}

export async function ledBy(cluster: Cluster): Promise<Led> {
  const { nodes } = await cluster.view()
  const ready = nodes.filter(({ state }) => state === 'ready')
  const responses = await Promise.all(
    ready.map(async ({ id, url }) => {
      const response = await cluster.ask<readonly Row[]>(url, '/groups')
      return 'answer' in response ? [[id, response.answer] as const] : []
    }),
  )
  const rows = responses.flat().flatMap(([, own]) => own)
  return {
    by: new Map(responses.flat().map(([id, own]) => [id, ledIn(own).sort()])),
    groups: new Set(rows.map(({ group }) => group)).size,
    led: new Set(ledIn(rows)).size,
  }
}

const ledIn = (rows: readonly Row[]) => rows.flatMap(({ group, role }) => (role === 'leader' ? [group] : []))

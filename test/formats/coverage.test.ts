/** Checks the inventory against independent evidence: the table of message types, and what simulated nodes send and save. */
import { readFileSync } from 'node:fs'
import type { TraceSink } from '@synod/runtime/simulation'
import { expect, test } from 'vitest'
import { messages } from '../../actors/src/message-types.ts'
import type { Write } from '../../runtime/src/storage/storage.ts'
import { Run } from '../simulation/suite.ts'
import { moves } from '../simulation/suites/moves.ts'
import { readReplicas } from '../simulation/suites/read-replicas.ts'
import { registers } from '../simulation/suites/registers.ts'
import { shop } from '../simulation/suites/shop.ts'
import { twoLogs } from '../simulation/suites/two-logs.ts'
import { Inventory, inventoryPath } from './inventory.ts'

const { subjects } = Inventory.parse(readFileSync(inventoryPath, 'utf8'))
const advice = 'not in test/formats/inventory.txt: see "When a test fails" in test/formats/SPEC.md'

function messageSubjects(actor: string, type: string): string[] {
  const receivers = [`actor ${actor}`, ...(actor === 'learner' ? ['machine shard', 'machine directory'] : [])]
  return receivers.map(one => `${one} message type=${type}`).filter(subject => subjects.has(subject))
}

const rows = [...subjects.keys()].flatMap(subject => {
  const [, owner, key] = /^actor (\S+) row "(.*)"$/.exec(subject) ?? []
  return key === undefined
    ? []
    : { subject, owner, pattern: new RegExp(`^${key.replaceAll('*', '.*')}$`, 's') }
})

function rowSubjects(actor: string, key: string): string[] {
  return rows
    .filter(({ owner, pattern }) => (owner === actor || owner === '*') && pattern.test(key))
    .map(row => row.subject)
}

test('[FM5] the inventory has each message type that the protocols send between nodes', () => {
  const unlisted = Object.entries(messages).flatMap(([actor, kinds]) =>
    Object.entries(kinds)
      .filter(([type, { reach }]) => reach === 'between nodes' && messageSubjects(actor, type).length === 0)
      .map(([type]) => `actor ${actor} message type=${type}`),
  )
  expect(unlisted, advice).toEqual([])
})

test.each([shop, twoLogs, moves, readReplicas, registers])(
  '[FM5] the inventory has the messages, fields and rows of the suite $name',
  async suite => {
    const unlisted = new Set<string>()
    const checked = new Set<string>()
    const trace: TraceSink = line => {
      if (line.kind === 'send') {
        const [, actor = ''] = String(line.receiver).split('/')
        // The suites also have actors of their own.
        if (!(actor in messages)) return
        const { type, ...fields } = line.message as { readonly type: string }
        const listed = messageSubjects(actor, type)
        const missing = Object.keys(fields).filter(
          field => ![...listed, 'any message'].some(one => subjects.get(one)?.has(field)),
        )
        if (listed.length === 0 || missing.length > 0)
          unlisted.add(`actor ${actor} message type=${type}: ${missing.join(' ')}`)
        checked.add('messages')
      }
      for (const write of line.kind === 'commit' ? (line.writes as readonly Write[]) : []) {
        const [actor = ''] = write.actor.split('/')
        if (!(actor in messages && 'key' in write)) continue
        if (rowSubjects(actor, write.key).length === 0)
          unlisted.add(`actor ${actor} row "${write.key.replace(/\d+/g, '*')}"`)
        checked.add('rows')
      }
    }
    await suite.run(new Run(1, { trace }))
    expect([...unlisted], advice).toEqual([])
    expect(checked).toEqual(new Set(['messages', 'rows']))
  },
)

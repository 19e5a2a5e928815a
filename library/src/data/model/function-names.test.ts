import { expect, test } from 'vitest'
import { simulate } from '../../hosts/simulation/simulate.ts'
import { job } from '../../runs/jobs/model/definition.ts'
import { saga } from '../../runs/journal/definition.ts'
import { workflow } from '../../runs/workflows/model/definition.ts'
import { actor } from './actors/definition.ts'
import { functionNameLimits, givenName, methodName, readName, runName } from './function-names.ts'

const Issue = actor({
  type: 'issues',
  state: () => ({ at: 0 }),
  index: { recent: issue => issue.at },
  on: { touch: issue => ++issue.at },
})

test('[FN1] a function has one name, without the arguments of its call', () => {
  expect([
    methodName('issues', 'touch'),
    readName(Issue, 'list'),
    readName(Issue, 'find', 'recent'),
    readName(Issue, 'count', 'recent'),
    readName(Issue, 'find', 'from a request'),
    runName(job({ type: 'mails', run: () => undefined })),
    runName(saga({ type: 'orders', steps: { charge: { call: () => undefined } } })),
    runName(workflow({ type: 'trials', run: async () => undefined })),
  ]).toEqual([
    { kind: 'method', name: 'issues.touch' },
    { kind: 'query', name: 'issues.list' },
    { kind: 'query', name: 'issues.find(recent)' },
    { kind: 'query', name: 'issues.count(recent)' },
    { kind: 'query', name: 'issues.find' },
    { kind: 'job', name: 'mails' },
    { kind: 'saga', name: 'orders' },
    { kind: 'workflow', name: 'trials' },
  ])
  expect(readName(Issue, 'find', 'recent')).toBe(readName(Issue, 'find', 'recent'))
})

test('[FN2] a call with an invalid name is rejected before its body runs', async () => {
  expect(givenName('transaction', undefined).name).toBe('transaction')
  expect(givenName('query', {}).name).toBe('query')
  await simulate({ actors: [Issue], seeds: 1, faults: false }, async app => {
    let runs = 0
    const body = async () => ++runs
    for (const name of ['', 'x'.repeat(61), 'a\nb', '\ud800', 7 as never]) {
      await expect(app.transaction(body, { name })).rejects.toThrow('transaction: name is')
      await expect(app.once('key', body, { name })).rejects.toThrow('transaction: name is')
    }
    expect(await app.transaction(body, { name: 'close issue' })).toBe(1)
  })
})

test('[FN3] computed names are limited, and do not displace those of definitions', () => {
  const first = givenName('transaction', { name: 'checkout' })
  const names = Array.from({ length: 1_000 }, (_, at) => givenName('transaction', { name: `order ${at}` }))
  expect(new Set(names).size).toBeLessThanOrEqual(functionNameLimits.given)
  expect(names.at(-1)).toEqual({ kind: 'transaction', name: '(other)' })
  expect(givenName('transaction', { name: 'checkout' })).toBe(first)
  expect(methodName('issues', 'close').name).toBe('issues.close')
  const defined = Array.from({ length: 3_000 }, (_, at) => methodName(`tenant${at}`, 'get'))
  expect(defined.at(-1)).toEqual({ kind: 'method', name: '(other)' })
})

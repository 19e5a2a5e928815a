/** The settings of deploy/kubernetes/synod.yaml that matter only with real Services and DNS. */
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'

const manifest = readFileSync(new URL('../../deploy/kubernetes/synod.yaml', import.meta.url), 'utf8')
const { spec } = parseAllDocuments(manifest)
  .map(document => document.toJS())
  .find(resource => resource?.kind === 'StatefulSet')

test('a rollout outlasts a DNS cache of 30 s before it stops the next pod', () => {
  expect(spec.minReadySeconds).toBeGreaterThan(30)
})

test('a pod keeps serving while Services remove it, and then has time to stop', () => {
  const { containers, terminationGracePeriodSeconds } = spec.template.spec
  const [program, seconds] = containers[0].lifecycle.preStop.exec.command
  expect(program).toBe('sleep')
  expect(terminationGracePeriodSeconds).toBeGreaterThan(Number(seconds) + 4)
})

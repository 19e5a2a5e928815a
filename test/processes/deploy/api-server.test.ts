/** The chart and the manifest on a real API server. Its controllers create the pods, but nothing runs them. */
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { freeBasePort } from '../../../cluster/src/launcher/ports.fixture.ts'
import {
  chart,
  manifestFile,
  productionValues,
  type Resource,
  releasedManifest,
} from '../../kubernetes/chart.ts'
import { ControlPlane } from '../../kubernetes/control-plane.ts'
import { until } from '../cluster.fixture.ts'

const folder = mkdtempSync(join(tmpdir(), 'synod-api-server-'))
const plane = new ControlPlane(folder, await freeBasePort())
beforeAll(() => plane.start())
afterAll(async () => {
  await plane.stop()
  rmSync(folder, { recursive: true })
})

/** Returns the warnings of a command, which must succeed. */
function run(program: 'helm' | 'kubectl', args: readonly string[], input = ''): string {
  const { status, stderr } = spawnSync(program, args, { env: plane.env, input, encoding: 'utf8' })
  expect(status, stderr).toBe(0)
  return stderr
}

async function createRestrictedNamespace(name: string): Promise<void> {
  const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' }
  await plane.call('POST', '/api/v1/namespaces', { metadata: { name, labels } })
}

function untilPodsAdmitted(namespace: string, count: number): Promise<void> {
  return until(`${namespace} has ${count} pods`, async () => {
    const { items } = JSON.parse(await plane.call('GET', `/api/v1/namespaces/${namespace}/pods`))
    return items.length === count
  })
}

test.for(['cluster', 'application'])('Helm installs and upgrades restricted pods: %s', async mode => {
  await createRestrictedNamespace(mode)
  // This API server lacks the Prometheus Operator's resource types.
  const release = [
    'orders',
    chart,
    '-n',
    mode,
    '-f',
    productionValues,
    `--set=mode=${mode},monitoring.enabled=false`,
  ]
  expect(run('helm', ['install', ...release])).toBe('')
  await untilPodsAdmitted(mode, 4)
  const optional = {
    replicas: 5,
    heapMiB: 256,
    image: { pullSecrets: ['registry'] },
    secret: { acceptedKey: 'next' },
    tls: { mode: 'prefer', serverSecretName: 'public' },
    restore: { url: 's3://backups/orders', at: '2026-12-24 10:01', timeline: '1234' },
    networkPolicy: { enabled: true, from: [{ podSelector: {} }] },
    nodeSelector: { disk: 'ssd' },
    tolerations: [{ key: 'dedicated', operator: 'Exists' }],
    podLabels: { team: 'orders' },
    podAnnotations: { owner: 'orders' },
    extraEnv: [{ name: 'TZ', value: 'UTC' }],
    extraEnvFrom: [{ secretRef: { name: 'own' } }],
    extraVolumes: [{ name: 'cache', emptyDir: {} }],
    extraVolumeMounts: [{ name: 'cache', mountPath: '/cache' }],
  }
  expect(run('helm', ['upgrade', ...release, '-f', '-'], JSON.stringify(optional))).toBe('')
  // The old dashboard remains, because the new one never becomes ready.
  await untilPodsAdmitted(mode, 7)
})

test('the manifest applies over an old one, whose pods were not restricted', async () => {
  await createRestrictedNamespace('upgrade')
  const apply = ['apply', '-n', 'upgrade', '-f']
  const stored = async (): Promise<Resource> =>
    JSON.parse(await plane.call('GET', '/apis/apps/v1/namespaces/upgrade/statefulsets/synod'))
  const released = await releasedManifest()
  expect(run('kubectl', [...apply, '-'], released)).toContain('would violate PodSecurity')
  const { securityContext } = (await stored()).spec.template.spec
  expect(run('kubectl', [...apply, manifestFile])).toBe('')
  expect((await stored()).spec.template.spec.securityContext).toMatchObject(securityContext)
  await untilPodsAdmitted('upgrade', 3)
  // A rollback is accepted too.
  run('kubectl', [...apply, '-'], released)
})

test('Helm adopts the resources of the manifest', async () => {
  await createRestrictedNamespace('adopt')
  run('kubectl', ['apply', '-n', 'adopt', '-f', manifestFile])
  const values = join(manifestFile, '../values.yaml')
  run('helm', [
    'install',
    'synod',
    chart,
    '-n',
    'adopt',
    '-f',
    values,
    '--take-ownership',
    '--server-side=false',
  ])
  run('helm', ['upgrade', 'synod', chart, '-n', 'adopt', '-f', values, '--set=replicas=4,image.tag=next'])
  await untilPodsAdmitted('adopt', 4)
})

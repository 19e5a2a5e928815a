/** The rendered Helm chart. Run this file with `-u` to update the generated files. */
import { X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { checkServerIdentity } from 'node:tls'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { release } from '../../../cluster/src/config/release.ts'
import { createCa, issueCertificate } from '../../../cluster/src/launcher/certificates.ts'
import {
  chart,
  findResource,
  manifestFile,
  policyFile,
  productionValues,
  type Resource,
  render,
  resourcesOf,
} from '../../kubernetes/chart.ts'
import { root } from '../cluster.fixture.ts'

const modes = ['cluster', 'application']
const alerts = readFileSync(join(root, 'deploy/prometheus/alerts.yml'), 'utf8')

/** The node configuration, or the options of `join`. */
function settingsOf(resources: readonly Resource[]): { readonly members: Record<string, string> } {
  const [{ env }] = findResource(resources, 'StatefulSet').spec.template.spec.containers
  const options = env.find(({ name }: { name: string }) => name === 'SYNOD_OPTIONS')
  return parse(options?.value ?? findResource(resources, 'ConfigMap').data?.['node.yaml'])
}

test('the generated files are current', async () => {
  const header = '# Generated from ../helm/synod with values.yaml. See README.md.\n'
  // Helm versions differ in their blank lines.
  const manifest = (await render({}, join(root, 'deploy/kubernetes/values.yaml'))).replace(/\n+/g, '\n')
  const policiesAt = manifest.indexOf('---\n# Source: synod/templates/rollout-policy.yaml')
  await expect(header + manifest.slice(0, policiesAt)).toMatchFileSnapshot(manifestFile)
  await expect(header + manifest.slice(policiesAt)).toMatchFileSnapshot(policyFile)
  await expect(alerts).toMatchFileSnapshot(join(chart, 'files/alerts.yml'))
  expect(parse(readFileSync(join(chart, 'Chart.yaml'), 'utf8')).appVersion).toBe(release)
})

test.for(modes)('the production values meet the checklist: %s', async mode => {
  const manifest = await render({ mode }, productionValues)
  const resources = resourcesOf(manifest)
  const { spec } = findResource(resources, 'StatefulSet')
  const prefix = mode === 'cluster' ? '' : '/_synod'
  expect(spec).toMatchObject({ replicas: 3, volumeClaimTemplates: [{ metadata: { name: 'data' } }] })
  expect(spec.template.spec).toMatchObject({
    affinity: {
      podAntiAffinity: {
        requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: 'kubernetes.io/hostname' }],
      },
    },
    containers: [{ readinessProbe: { httpGet: { path: `${prefix}/readyz`, scheme: 'HTTPS' } } }],
  })
  expect(findResource(resources, 'PodDisruptionBudget').spec.maxUnavailable).toBe(1)
  expect(manifest).not.toMatch(/--begin|faults|tokenFile|kind: Secret/)
  expect(settingsOf(resources)).toMatchObject({
    tls: { mode: 'require' },
    backup: { folder: expect.stringMatching(/^s3:/) },
    ...(mode === 'cluster' && { shop: false, access: { requireToken: true } }),
  })
  expect(findResource(resources, 'ScrapeConfig').spec).toMatchObject({
    metricsPath: `${prefix}/metrics`,
    authorization: { credentials: { key: 'metrics' } },
    staticConfigs: Object.entries(settingsOf(resources).members).map(([node, address]) => ({
      targets: [address],
      labels: { job: 'synod', cluster: 'synod', node },
    })),
  })
  expect(findResource(resources, 'PrometheusRule').spec).toEqual(parse(alerts))
})

test('the requested certificate covers the members, the Service and a port forward', async () => {
  const resources = resourcesOf(await render({ tls: { issuerRef: { name: 'ca' } } }))
  const { dnsNames, ipAddresses } = findResource(resources, 'Certificate').spec
  const certificate = new X509Certificate(
    (await issueCertificate(await createCa(), [...dnsNames, ...ipAddresses])).cert,
  )
  const members = Object.values(settingsOf(resources).members).map(address => address.replace(':8001', ''))
  for (const host of [...members, 'synod-client.default.svc', '127.0.0.1'])
    expect(checkServerIdentity(host, certificate.toLegacyObject())).toBeUndefined()
})

test.for(modes)('scaling keeps the founders, and lists the other pods: %s', async mode => {
  const resources = resourcesOf(await render({ mode, replicas: 5 }, productionValues))
  expect(Object.keys(settingsOf(resources).members)).toEqual(['synod-0', 'synod-1', 'synod-2'])
  expect(JSON.stringify(findResource(resources, 'StatefulSet'))).toMatch(/later.*synod-3.*synod-4/)
})

test.for<[object, readonly string[], object]>([
  [{}, ['--restore=s3://own/prefix'], { restore: 's3://own/prefix' }],
  [{ url: 's3://other' }, ['--restore=s3://other'], { restore: 's3://other' }],
  [{ drill: true }, ['--restore=s3://own/prefix', '--drill'], { restore: 's3://own/prefix', drill: true }],
])('the production values pass their source with restore: %j', async ([restore, flags, options]) => {
  const values = { backup: { url: 's3://own/prefix' }, restore }
  const { spec } = findResource(resourcesOf(await render(values, productionValues)), 'StatefulSet')
  expect(spec.template.spec.containers[0].args).toEqual(['--identity=/restore/identity', ...flags])
  const application = resourcesOf(await render({ ...values, mode: 'application' }, productionValues))
  expect(settingsOf(application)).toMatchObject({ ...options, identity: '/restore/identity' })
})

test.for(['', '/backups'])('without a bucket, nothing is restored automatically: %j', async url => {
  const extraVolumeMounts = [{ name: 'backups', mountPath: '/backups' }]
  const manifest = await render({ backup: { url }, extraVolumeMounts }, productionValues)
  expect(manifest).not.toMatch(/--restore|\/restore\/identity/)
})

test.for<[object, string]>([
  [{ backups: {} }, 'backups'],
  [{ founders: 2 }, 'founders'],
  [{ replicas: 1 }, 'set founders to 1'],
  [{ backup: { url: 'bucket/prefix' } }, 'url'],
  [{ backup: { url: 's3://bucket' } }, 'would not be encrypted'],
  [{ backup: { url: '/data/backups', allowPlaintext: true } }, 'shared volume'],
  [{ restore: { at: '10:00' } }, 'require restore.url'],
  [{ restore: { auto: true, drill: true } }, 'require restore.url'],
  [{ restore: { identitySecret: 'key' } }, 'requires restore.url'],
  [{ tls: { enabled: false, secretName: 'own' } }, 'tls.enabled is false'],
  [{ mode: 'application' }, 'its own image'],
  [{ config: { access: { requireToken: false } } }, 'remove config.access'],
  [{ config: { begin: true } }, 'split brain'],
])('%j is rejected', async ([values, message]) => {
  await expect(render(values)).rejects.toThrow(message)
})

test.for(modes)('only a release without TLS allows plaintext: %s', async mode => {
  const allowsPlaintext = async (enabled: boolean) =>
    (await render({ mode, tls: { enabled } }, productionValues)).includes('SYNOD_ALLOW_PLAINTEXT')
  expect([await allowsPlaintext(true), await allowsPlaintext(false)]).toEqual([false, true])
})

/** The pods of the chart and of the manifest, as real processes. */
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { addBucket, untilBackedUp } from '../../kubernetes/bucket.fixture.ts'
import { manifestFile, releasedManifest, render } from '../../kubernetes/chart.ts'
import { applicationValues, LocalRelease, templateProject } from '../../kubernetes/local-release.fixture.ts'

test('the pods of the manifest replace those of an old one, and a pod from kubectl scale joins', async () => {
  const release = await LocalRelease.create()
  await release.apply(await releasedManifest())
  await release.synod('kv put answer 42')
  await release.apply(readFileSync(manifestFile, 'utf8'))
  await release.startPod('synod-3')
  expect(await release.exec('synod-3', 'synod kv get answer --url 8001')).toContain('42')
})

test('Prometheus and operators reach the dashboard over TLS', async () => {
  const release = await LocalRelease.create()
  await release.apply(await render({ founders: 1, dashboard: { enabled: true } }))
  await release.synod('token create prometheus --role metrics --from-file /secrets/metrics')
  await release.startDashboard()
  for (const pod of ['synod-0', 'synod-dashboard']) {
    const scrape = async (): Promise<string> =>
      (await release.get(pod, '/metrics', release.metricsToken)).body
    await expect.poll(scrape).toContain('cluster_name="synod"')
  }
  const output = await release.exec('synod-dashboard', 'synod link --url https://127.0.0.1:8000')
  const link = new URL(output.split('\n')[0] ?? '')
  expect((await release.get('synod-dashboard', link.pathname + link.search)).status).toBeLessThan(400)
})

test.for(['cluster', 'application'])('a release with TLS returns from its bucket: %s', async mode => {
  const isApplication = mode === 'application'
  const release = await LocalRelease.create(isApplication ? templateProject() : undefined)
  const { restore, ...bucket } = await addBucket(release)
  const values = { ...bucket, ...(isApplication && applicationValues), heapMiB: 256 }
  await release.apply(await render(values))
  await release.synod('token create prometheus --role metrics --from-file /secrets/metrics')
  if (isApplication) expect((await release.get('synod-1', '/')).body).toBe('visit 1\n')
  else await release.synod('kv put answer 4242')
  await untilBackedUp(release)
  expect(await release.metrics()).toMatch(/^synod_backup_encrypted 1$/m)

  await release.loseAllMachines()
  await release.apply(await render({ ...values, restore }))
  await release.synod('token enable --all')
  // The private key is deleted after the restore, and pods must restart without it.
  release.secrets.set(restore.identitySecret, {})
  await release.restartPod('synod-0')
  if (isApplication) expect((await release.get('synod-0', '/')).body).toBe('visit 2\n')
  else expect(await release.synod('kv get answer')).toContain('4242')
  await untilBackedUp(release)
})

test.for(['agent', 'billing', 'delivery'])('the %s template runs in the chart', async example => {
  const release = await LocalRelease.create(templateProject(example))
  await release.apply(await render({ ...applicationValues, founders: 1 }))
  expect((await release.get('synod-0', '/_synod/readyz')).body).toContain('"synod-0"')
})

/** The chart's production values after the loss of all volumes, as real processes with a bucket in MinIO. */
import { expect, test } from 'vitest'
import { addBucket, untilBackedUp } from '../../kubernetes/bucket.fixture.ts'
import { productionValues, render } from '../../kubernetes/chart.ts'
import { LocalRelease, templateProject } from '../../kubernetes/local-release.fixture.ts'

/** Increments a stored counter, and returns its new value. */
async function increment(release: LocalRelease, mode: string): Promise<number> {
  if (mode === 'application') return Number((await release.get('synod-0', '/')).body.replace('visit ', ''))
  const count = Number.parseInt(await release.synod('kv get visits'), 10) + 1
  await release.synod(`kv put visits ${count}`)
  return count
}

test.for(['cluster', 'application'])('production restores itself after a drill: %s', async mode => {
  const project = mode === 'application' ? templateProject() : undefined
  const release = await LocalRelease.create(project)
  const { restore, ...bucket } = await addBucket(release)
  const values = { ...bucket, mode, heapMiB: 256 }
  const manifest = await render(values, productionValues)
  await release.apply(manifest)
  await release.synod('token create prometheus --role metrics --from-file /secrets/metrics')
  if (mode === 'cluster') await release.synod('kv put visits 0')
  expect(await increment(release, mode)).toBe(1)
  await untilBackedUp(release)

  const drill = await LocalRelease.create(project)
  for (const name of ['synod-bucket', restore.identitySecret])
    drill.secrets.set(name, release.secrets.get(name) ?? {})
  await drill.apply(await render({ ...values, restore: { drill: true } }, productionValues))
  for (const count of [2, 3, 4]) expect(await increment(drill, mode)).toBe(count)
  expect(await increment(release, mode)).toBe(2)
  await untilBackedUp(release)
  await drill.loseAllMachines()

  await release.loseAllMachines()
  await release.apply(manifest)
  expect(await increment(release, mode)).toBe(3)
})

test('the first start needs no private key', async () => {
  const release = await LocalRelease.create()
  const { restore, ...bucket } = await addBucket(release)
  release.secrets.set(restore.identitySecret, {})
  await release.apply(await render({ ...bucket, founders: 1 }, productionValues))
  await release.synod('kv put visits 0')
  expect(await increment(release, 'cluster')).toBe(1)
})

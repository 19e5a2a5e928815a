/** Rollouts with a failed pod, on a real API server and StatefulSet controller. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { freeBasePort } from '../../../cluster/src/launcher/ports.fixture.ts'
import { chart, manifestFile, policyFile, productionValues, releasedChart } from '../../kubernetes/chart.ts'
import { ControlPlane } from '../../kubernetes/control-plane.ts'
import { ScriptedPods } from '../../kubernetes/scripted-pods.fixture.ts'

const folder = mkdtempSync(join(tmpdir(), 'synod-rollout-'))
const plane = new ControlPlane(folder, await freeBasePort())
beforeAll(() => plane.start())
afterAll(async () => {
  await plane.stop()
  rmSync(folder, { recursive: true })
})

// This API server lacks the Prometheus Operator's resource types.
const production = [chart, '-f', productionValues, '--set=monitoring.enabled=false']
const restart = 'kubectl rollout restart statefulset synod'
const rolloutStatus = 'kubectl rollout status statefulset synod --timeout=60s'
const rejection = 'while synod-0 is not ready'

async function install(command: string, ...args: readonly string[]): Promise<ScriptedPods> {
  const pods = await ScriptedPods.create(plane)
  await pods.run(command, ...args)
  await pods.start(0, 1, 2)
  return pods
}

async function failFirstPod(pods: ScriptedPods): Promise<void> {
  await pods.report(0, false)
  await pods.untilProtected(2)
}

// This test is first, because the policies of another release would keep the API server's cache alive.
test('a release that is installed again is protected, until the policies are disabled', async () => {
  const pods = await install('helm install synod', ...production)
  await failFirstPod(pods)
  await pods.run('helm uninstall synod')
  // This control plane has no garbage collector.
  await pods.run('kubectl delete pods --all --force')
  await pods.run('helm install synod', ...production)
  await pods.start(0, 1, 2)
  await failFirstPod(pods)

  await pods.report(0, true)
  await pods.run('helm upgrade synod --set=rolloutPolicy=false', ...production)
  await pods.report(0, false)
  await pods.replace(2, 1, 0)
})

test.for(['cluster', 'application'])('an upgrade and a rollback wait for a failed pod: %s', async mode => {
  const release = [...production, `--set=mode=${mode}`]
  const pods = await install('helm install synod', ...release)
  for (const args of [
    ['upgrade', 'synod', ...release, '--set=image.tag=next'],
    ['rollback', 'synod'],
  ]) {
    await failFirstPod(pods)
    await pods.run('helm', ...args)
    expect(await pods.terminating()).toEqual([])
    await pods.report(0, true)
    await pods.replace(2, 1, 0)
    await pods.run(rolloutStatus)
  }
})

test('a restart of the manifest waits for a pod that fails before or during it', async () => {
  const pods = await install('kubectl apply -f', manifestFile, '-f', policyFile)
  await failFirstPod(pods)
  await pods.run(restart)
  expect(await pods.terminating()).toEqual([])
  await pods.report(0, true)
  await expect.poll(() => pods.terminating()).toEqual([2])
  await pods.report(0, false)
  await pods.replace(2)
  expect(await pods.terminating()).toEqual([])
  // The successor of the failed pod is up to date, so it is not replaced again.
  await pods.run('kubectl delete pod synod-0 --wait=false')
  await pods.replace(0, 1)
  await pods.run(rolloutStatus)
})

test('a second rollout waits for the pod that the first is stopping', async () => {
  const pods = await install('kubectl apply -f', manifestFile, '-f', policyFile)
  await pods.run(restart)
  await pods.replace(2)
  await expect.poll(() => pods.terminating()).toEqual([1])
  await pods.untilProtected(2)
  await pods.run('kubectl set image statefulset synod node=synod:next')
  expect(await pods.terminating()).toEqual([1])
  await pods.stop(1)
  await pods.untilCreated(1)
  expect(await pods.terminating()).toEqual([])
  await pods.start(1)
  await pods.replace(2, 0)
  await pods.run(rolloutStatus)
})

test('with a failed pod, a release scales, restarts all pods, and stops', async () => {
  const pods = await install('helm install synod', ...production)
  await failFirstPod(pods)
  await pods.run('helm upgrade synod --set=replicas=5', ...production)
  await pods.start(3, 4)
  await pods.run('helm upgrade synod --set=image.tag=next', ...production)
  await expect.poll(() => pods.terminating()).toEqual([3, 4])
  for (const ordinal of [3, 4]) await pods.stop(ordinal)
  expect(await pods.terminating()).toEqual([])

  await pods.run('kubectl delete pods -l app=synod --wait=false')
  for (const ordinal of [0, 1, 2]) await pods.stop(ordinal)
  await pods.start(0, 1, 2)

  await failFirstPod(pods)
  await pods.run('kubectl scale statefulset synod --replicas=0')
  for (const ordinal of [2, 0, 1]) {
    await expect.poll(() => pods.terminating()).toContain(ordinal)
    await pods.stop(ordinal)
  }
})

test.for([true, false])('an upgrade corrects a wrong value: rolloutPolicy=%s', async isEnabled => {
  const release = [chart, `--set=rolloutPolicy=${isEnabled}`]
  const pods = await install('helm install synod', ...release)
  await pods.run('helm upgrade synod --set=image.tag=wrong', ...release)
  await pods.replace(2)
  await expect.poll(() => pods.terminating()).toEqual([1])
  await pods.report(2, false)
  await pods.replace(1)
  await pods.run('helm upgrade synod --set=image.tag=correct', ...release)
  await pods.replace(2, 1, 0)
})

test.for([true, false])(
  'Helm rejects an unsafe upgrade, and its remedy works: server-side=%s',
  async isServerSide => {
    const pods = await install(`helm install synod --server-side=${isServerSide}`, chart)
    const setStrategy = (updateStrategy: object | null): Promise<string> =>
      pods.run('kubectl patch statefulset synod -p', JSON.stringify({ spec: { updateStrategy } }))
    const upgrade = (values: string): Promise<string> => pods.run(`helm upgrade synod --set=${values}`, chart)
    await pods.report(0, false)
    await upgrade('networkPolicy.enabled=true')
    await expect(upgrade('image.tag=next')).rejects.toThrow(rejection)
    await setStrategy({ type: 'OnDelete', rollingUpdate: null })
    await upgrade('image.tag=next')
    expect(await pods.terminating()).toEqual([])
    await pods.run('kubectl delete pod synod-0 --wait=false')
    await pods.replace(0)
    await setStrategy(null)
    await pods.replace(2, 1)
    await pods.run(rolloutStatus)

    await pods.run('kubectl delete pod synod-0 --wait=false')
    await pods.run('kubectl wait statefulset synod --for=jsonpath={.status.updatedReplicas}=2 --timeout=60s')
    await expect(upgrade('image.tag=later')).rejects.toThrow(rejection)
  },
)

test('the first upgrade from a chart without policies is protected', async () => {
  const pods = await install('helm install synod', await releasedChart(folder))
  await pods.report(0, false)
  await expect(pods.run('helm upgrade synod', ...production)).rejects.toThrow(rejection)
  await pods.report(0, true)
  await pods.run('helm upgrade synod', ...production)
  await expect.poll(() => pods.terminating()).toEqual([2])
  await pods.report(0, false)
  await pods.untilProtected(1)
  await pods.report(0, true)
  await pods.replace(2, 1, 0)
  await pods.run('helm rollback synod')
  await pods.replace(2, 1, 0)
})

test('an administrator of the namespace upgrades a release of an old chart with its values', async () => {
  const pods = await install('helm install synod', await releasedChart(folder))
  await pods.run('kubectl create rolebinding deployer --clusterrole=cluster-admin --user=deployer')
  await pods.run('helm upgrade synod --reuse-values --kube-as-user=deployer', chart)
  await pods.replace(2, 1, 0)
})

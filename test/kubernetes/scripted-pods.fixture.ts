/** A namespace of a real control plane, in which the test plays the kubelet: it reports when pods start and stop. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect } from 'vitest'
import { until } from '../processes/cluster.fixture.ts'
import type { ControlPlane } from './control-plane.ts'

interface StoredPod {
  readonly metadata: { readonly name: string; readonly deletionTimestamp?: string }
  readonly status: { readonly conditions?: readonly { readonly type: string; readonly status: string }[] }
}

/** The pods of the StatefulSet `synod`, by their ordinals. */
export class ScriptedPods {
  readonly #plane: ControlPlane
  readonly #namespace: string
  readonly #api: string

  static async create(plane: ControlPlane): Promise<ScriptedPods> {
    const created = await plane.call('POST', '/api/v1/namespaces', { metadata: { generateName: 'test-' } })
    return new ScriptedPods(plane, JSON.parse(created).metadata.name)
  }

  private constructor(plane: ControlPlane, namespace: string) {
    this.#plane = plane
    this.#namespace = namespace
    this.#api = `/api/v1/namespaces/${namespace}/pods`
  }

  /** Runs Helm or kubectl in the namespace, and returns its output. Rejects if it fails. */
  async run(command: string, ...more: readonly string[]): Promise<string> {
    const [program = '', ...args] = [...command.split(' '), ...more, '-n', this.#namespace]
    return (await promisify(execFile)(program, args, { env: this.#plane.env })).stdout
  }

  /** Waits until all these pods exist, as a bootstrap does. Then schedules them, and reports them ready. */
  async start(...ordinals: readonly number[]): Promise<void> {
    for (const ordinal of ordinals) await this.untilCreated(ordinal)
    for (const ordinal of ordinals) {
      const name = `synod-${ordinal}`
      const binding = { metadata: { name }, target: { name: 'test' } }
      await this.#plane.call('POST', `${this.#api}/${name}/binding`, binding)
      await this.report(ordinal, true)
    }
  }

  /** Reports a pod's readiness, and waits until the controller has counted it. */
  async report(ordinal: number, isReady: boolean): Promise<void> {
    // An early time saves waiting for minReadySeconds.
    const ready = { type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime: new Date(1e12) }
    await this.#plane.call('PATCH', `${this.#api}/synod-${ordinal}/status`, {
      status: { phase: 'Running', conditions: [ready] },
    })
    await this.#untilObserved()
  }

  /** Completes the shutdown of a deleted pod. */
  async stop(ordinal: number): Promise<void> {
    await this.report(ordinal, false)
    await this.#plane.call('DELETE', `${this.#api}/synod-${ordinal}?gracePeriodSeconds=0`)
  }

  /** Expects these pods to be deleted one at a time, and starts their successors. */
  async replace(...ordinals: readonly number[]): Promise<void> {
    for (const ordinal of ordinals) {
      await expect.poll(() => this.terminating()).toEqual([ordinal])
      await this.stop(ordinal)
      await this.start(ordinal)
    }
  }

  /** The pods that are being deleted, after the controller has acted on the latest change. */
  async terminating(): Promise<readonly number[]> {
    await this.#untilObserved()
    return (await this.#list())
      .filter(({ metadata }) => metadata.deletionTimestamp !== undefined)
      .map(({ metadata }) => Number(metadata.name.slice('synod-'.length)))
  }

  untilCreated(ordinal: number): Promise<void> {
    const name = `synod-${ordinal}`
    return until(`${name} exists`, async () => (await this.#list()).some(pod => pod.metadata.name === name))
  }

  /** The API server loads policies and their parameters in the background. */
  async untilProtected(ordinal: number): Promise<void> {
    const path = `${this.#api}/synod-${ordinal}?dryRun=All`
    await expect.poll(() => this.#plane.call('DELETE', path).catch(String)).toContain('could lose the quorum')
  }

  async #list(): Promise<readonly StoredPod[]> {
    return JSON.parse(await this.#plane.call('GET', `${this.#api}?labelSelector=app%3Dsynod`)).items
  }

  /** The controller writes the status after it has created and deleted pods. */
  #untilObserved(): Promise<void> {
    const path = `/apis/apps/v1/namespaces/${this.#namespace}/statefulsets/synod`
    return until('the controller has observed the change', async () => {
      const { metadata, status } = JSON.parse(await this.#plane.call('GET', path))
      const ready = (await this.#list()).filter(pod =>
        pod.status.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True'),
      )
      return status.observedGeneration === metadata.generation && (status.readyReplicas ?? 0) === ready.length
    })
  }
}

/** A simulated kubelet: starts the pods of a control plane as processes, reports their probes, and stops deleted ones. */
import assert from 'node:assert/strict'
import { homedir } from 'node:os'
import { setTimeout as pause } from 'node:timers/promises'
import type { ControlPlane } from './control-plane.ts'
import { type Pod, type PodProcess, PodRuntime } from './pod-runtime.ts'

/** With the fields that the API server adds. */
type StoredPod = Pod & { readonly metadata: { readonly uid: string; readonly deletionTimestamp?: string } }
interface Started {
  readonly pod: StoredPod
  readonly program: PodProcess
  hasStarted: boolean
  isReady: boolean
  /** Of its start, or its last good probe. */
  aliveMs: number
}

const api = '/api/v1/namespaces/default'
const lookMs = 500

export class Kubelet {
  readonly #plane: ControlPlane
  readonly #runtime: PodRuntime
  readonly #pods = new Map<string, Started>()
  #isOver = false

  /** Pod `name-N` listens on port `base + N`. */
  constructor(plane: ControlPlane, folder: string, base: number) {
    this.#plane = plane
    this.#runtime = new PodRuntime({
      folder,
      base,
      // The test's own commands find the tokens of the nodes there.
      env: { HOME: homedir() },
      read: async (kind, name) =>
        JSON.parse(await plane.call('GET', `${api}/${kind.toLowerCase()}s/${name}`)).data,
    })
  }

  /** Until `stop`. Rejects where a real kubelet would restart a container: none has a reason to fail here. */
  async run(): Promise<void> {
    while (!this.#isOver) {
      const { items } = JSON.parse(await this.#plane.call('GET', `${api}/pods`)) as {
        readonly items: StoredPod[]
      }
      await Promise.all(items.map(pod => this.#look(pod)))
      await pause(lookMs)
    }
  }

  async stop(): Promise<void> {
    this.#isOver = true
    await Promise.all([...this.#pods.values()].map(({ program }) => program.stop()))
  }

  /** The pods that run and are ready; undefined while any other one runs. */
  ready(): readonly string[] | undefined {
    return [...this.#pods.values()].every(({ isReady }) => isReady)
      ? [...this.#pods.keys()].sort()
      : undefined
  }

  url(name: string): string {
    return `http://127.0.0.1:${this.#runtime.port(name)}`
  }

  /** How to run a line of the shell in a pod, as `kubectl exec` does. */
  inPod(name: string, line: string): { readonly line: string; readonly env: NodeJS.ProcessEnv } {
    const started = this.#pods.get(name)
    assert.ok(started, `the pod ${name} does not run`)
    return { line: started.program.localize(line), env: started.program.env }
  }

  async #look(pod: StoredPod): Promise<void> {
    const { name, uid, deletionTimestamp } = pod.metadata
    const started = this.#pods.get(name)
    if (deletionTimestamp !== undefined) {
      await started?.program.stop(pod.spec.terminationGracePeriodSeconds * 1_000)
      this.#pods.delete(name)
      await this.#plane.call('DELETE', `${api}/pods/${name}?gracePeriodSeconds=0`)
    } else if (started?.pod.metadata.uid === uid) await this.#probe(started)
    else await this.#start(pod)
  }

  async #start(pod: StoredPod): Promise<void> {
    const { name } = pod.metadata
    // A pod without a node would be deleted at once, without its time of grace.
    await this.#plane.call('POST', `${api}/pods/${name}/binding`, {
      metadata: { name },
      target: { name: 'test' },
    })
    const program = await this.#runtime.start(pod)
    if (this.#isOver) return program.stop()
    this.#pods.set(name, { pod, program, hasStarted: false, isReady: false, aliveMs: performance.now() })
  }

  async #probe(started: Started): Promise<void> {
    const { name } = started.pod.metadata
    const [{ startupProbe, livenessProbe, readinessProbe }] = started.pod.spec.containers
    const life = started.hasStarted ? livenessProbe : startupProbe
    if (await started.program.passes(life))
      Object.assign(started, { hasStarted: true, aliveMs: performance.now() })
    const isReady = started.hasStarted && (await started.program.passes(readinessProbe))
    if (this.#isOver) return
    assert.ok(!started.program.hasEnded(), `${name} has ended by itself`)
    const patienceMs = life.periodSeconds * life.failureThreshold * 1_000
    assert.ok(performance.now() - started.aliveMs < patienceMs, `${name} fails ${life.httpGet.path}`)
    if (isReady === started.isReady) return
    const ready = { type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime: new Date() }
    await this.#plane.call('PATCH', `${api}/pods/${name}/status`, {
      status: { phase: 'Running', conditions: [ready] },
    })
    started.isReady = isReady
  }
}

/**
 * Plays the kubelet: runs the command of each pod as a process, reports its probes, and ends it when the pod is deleted.
 * Instead of a container, a pod has a folder and a port. Its paths and addresses are rewritten to them.
 */
import assert from 'node:assert/strict'
import { mkdirSync, writeFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { quoted } from '../../cluster/src/config/command.ts'
import { main } from '../processes/cluster.fixture.ts'
import type { ControlPlane } from './control-plane.ts'
import { Program } from './programs.ts'

interface Probe {
  readonly httpGet: { readonly path: string }
  readonly timeoutSeconds: number
  readonly periodSeconds: number
  readonly failureThreshold: number
}
interface Container extends Readonly<Record<'startupProbe' | 'livenessProbe' | 'readinessProbe', Probe>> {
  readonly command: readonly string[]
  readonly ports: readonly [{ readonly containerPort: number }]
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[]
}
interface Volume {
  readonly name: string
  readonly configMap?: { readonly name: string }
  readonly secret?: { readonly secretName: string }
  readonly persistentVolumeClaim?: { readonly claimName: string }
}
interface Pod {
  readonly metadata: { readonly name: string; readonly uid: string; readonly deletionTimestamp?: string }
  readonly spec: {
    readonly subdomain: string
    readonly terminationGracePeriodSeconds: number
    readonly containers: readonly [Container]
    readonly volumes: readonly Volume[]
  }
}
interface Started {
  readonly pod: Pod
  readonly program: Program
  hasStarted: boolean
  isReady: boolean
  /** Of its start, or its last good probe. */
  aliveMs: number
}

const api = '/api/v1/namespaces/default'
const lookMs = 500

export class Kubelet {
  readonly #plane: ControlPlane
  readonly #folder: string
  readonly #base: number
  readonly #pods = new Map<string, Started>()
  #isOver = false

  /** Pod `name-N` listens on port `base + N`. */
  constructor(plane: ControlPlane, folder: string, base: number) {
    this.#plane = plane
    this.#folder = folder
    this.#base = base
    mkdirSync(join(folder, 'bin'))
    const synod = `#!/bin/sh\nexec ${quoted(process.execPath)} ${quoted(main)} "$@"\n`
    writeFileSync(join(folder, 'bin', 'synod'), synod, { mode: 0o755 })
  }

  /** Until `stop`. Rejects where a real kubelet would restart a container: none has a reason to fail here. */
  async run(): Promise<void> {
    while (!this.#isOver) {
      const { items } = JSON.parse(await this.#plane.call('GET', `${api}/pods`)) as { readonly items: Pod[] }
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
    return `http://127.0.0.1:${this.#port(name)}`
  }

  /** How to run a line of the shell in a pod, as `kubectl exec` does. */
  inPod(name: string, line: string): { readonly line: string; readonly env: NodeJS.ProcessEnv } {
    const started = this.#pods.get(name)
    assert.ok(started, `the pod ${name} does not run`)
    return { line: this.#rewritten(started.pod, line), env: this.#env(name) }
  }

  async #look(pod: Pod): Promise<void> {
    const { name, uid, deletionTimestamp } = pod.metadata
    const started = this.#pods.get(name)
    if (deletionTimestamp !== undefined) {
      await started?.program.stop(pod.spec.terminationGracePeriodSeconds * 1_000)
      this.#pods.delete(name)
      await this.#plane.call('DELETE', `${api}/pods/${name}?gracePeriodSeconds=0`)
    } else if (started?.pod.metadata.uid === uid) await this.#probe(started)
    else await this.#start(pod)
  }

  async #start(pod: Pod): Promise<void> {
    const { name } = pod.metadata
    // A pod without a node would be deleted at once, without its time of grace.
    await this.#plane.call('POST', `${api}/pods/${name}/binding`, {
      metadata: { name },
      target: { name: 'test' },
    })
    mkdirSync(join(this.#folder, name, 'tmp'), { recursive: true })
    for (const volume of pod.spec.volumes) await this.#mount(pod, volume)
    const command = pod.spec.containers[0].command.map(word => this.#rewritten(pod, word))
    if (this.#isOver) return
    const program = new Program(command, join(this.#folder, `${name}.log`), this.#env(name))
    this.#pods.set(name, { pod, program, hasStarted: false, isReady: false, aliveMs: performance.now() })
  }

  async #mount(pod: Pod, volume: Volume): Promise<void> {
    const folder = this.#folderOf(pod, volume)
    mkdirSync(folder, { recursive: true })
    const { configMap, secret } = volume
    const path = configMap ? `configmaps/${configMap.name}` : secret && `secrets/${secret.secretName}`
    if (path === undefined) return
    const { data } = JSON.parse(await this.#plane.call('GET', `${api}/${path}`)) as {
      readonly data: Readonly<Record<string, string>>
    }
    for (const [file, text] of Object.entries(data))
      writeFileSync(join(folder, file), secret ? Buffer.from(text, 'base64') : this.#rewritten(pod, text))
  }

  async #probe(started: Started): Promise<void> {
    const { name } = started.pod.metadata
    const [{ startupProbe, livenessProbe, readinessProbe }] = started.pod.spec.containers
    const life = started.hasStarted ? livenessProbe : startupProbe
    if (await this.#passes(name, life))
      Object.assign(started, { hasStarted: true, aliveMs: performance.now() })
    const isReady = started.hasStarted && (await this.#passes(name, readinessProbe))
    if (this.#isOver) return
    assert.ok(!started.program.hasEnded, `${name} has ended by itself`)
    const patienceMs = life.periodSeconds * life.failureThreshold * 1_000
    assert.ok(performance.now() - started.aliveMs < patienceMs, `${name} fails ${life.httpGet.path}`)
    if (isReady === started.isReady) return
    const ready = { type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime: new Date() }
    await this.#plane.call('PATCH', `${api}/pods/${name}/status`, {
      status: { phase: 'Running', conditions: [ready] },
    })
    started.isReady = isReady
  }

  /** No answer is a probe that has failed. */
  #passes(name: string, { httpGet, timeoutSeconds }: Probe): Promise<boolean> {
    const signal = AbortSignal.timeout(timeoutSeconds * 1_000)
    return fetch(`${this.url(name)}${httpGet.path}`, { signal }).then(
      ({ ok }) => ok,
      () => false,
    )
  }

  /** A claim outlives its pod. */
  #folderOf({ metadata }: Pod, { name, persistentVolumeClaim: claim }: Volume): string {
    return claim ? join(this.#folder, claim.claimName) : join(this.#folder, metadata.name, name)
  }

  /** The text with the folders of the pod for its paths, and with ports on loopback for the addresses of pods. */
  #rewritten(pod: Pod, text: string): string {
    const { name: own } = pod.metadata
    const { subdomain, volumes, containers } = pod.spec
    const [{ volumeMounts, ports }] = containers
    const [{ containerPort }] = ports
    const folders = new Map([['/tmp', join(this.#folder, own, 'tmp')]])
    for (const volume of volumes) {
      const mount = volumeMounts.find(({ name }) => name === volume.name)
      if (mount !== undefined) folders.set(mount.mountPath, this.#folderOf(pod, volume))
    }
    const address = new RegExp(`(?:([\\w$-]+)\\.${subdomain}:|0\\.0\\.0\\.0:|\\b)${containerPort}\\b`, 'g')
    return text
      .replace(address, (_, name = own) => `127.0.0.1:${this.#port(name === '$HOSTNAME' ? own : name)}`)
      .replace(/(?<= )\/\w+(?=\/)/g, path => folders.get(path) ?? assert.fail(`${own} has no ${path}`))
  }

  #port(name: string): number {
    return this.#base + Number(name.slice(name.lastIndexOf('-') + 1))
  }

  #env(name: string): NodeJS.ProcessEnv {
    const PATH = `${join(this.#folder, 'bin')}${delimiter}${process.env.PATH}`
    return { PATH, HOSTNAME: name, HOME: process.env.HOME }
  }
}

/** A release of the Helm chart as real processes on loopback, without a control plane. It ends with its test. */

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { request } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { onTestFinished } from 'vitest'
import { temporaryFolder } from '../../cluster/src/config/tls.fixture.ts'
import { createCa, issueCertificate } from '../../cluster/src/launcher/certificates.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { root, until } from '../processes/cluster.fixture.ts'
import { linkLibrary } from '../processes/library-link.fixture.ts'
import { findResource, type Resource, resourcesOf } from './chart.ts'
import { type Pod, type PodProcess, PodRuntime, type Strings } from './pod-runtime.ts'

export const applicationValues = { mode: 'application', image: { repository: 'my-app', tag: '1' } } as const

/** A project with the files of `synod new-app`. It imports this clone's sources, which saves building the package. */
export function templateProject(example = 'new-app'): string {
  const folder = temporaryFolder()
  for (const name of ['new-app', example])
    cpSync(join(root, 'library/examples', name), folder, { recursive: true })
  linkLibrary(folder)
  symlinkSync(join(root, 'cluster/node_modules/zod'), join(folder, 'node_modules/zod'))
  return folder
}

export class LocalRelease {
  /** By name, in plain text. `synod` and `synod-tls` exist; add others before `apply`. */
  readonly secrets = new Map<string, Strings>()
  readonly folder = temporaryFolder()
  /** For the `--ca-file` and `--secret-file` of commands outside the pods. */
  readonly caFile = join(this.folder, 'ca.crt')
  readonly secretFile = join(this.folder, 'secret')
  readonly metricsToken = `synod_${randomBytes(32).toString('hex')}`
  readonly #runtime: PodRuntime
  readonly #running = new Map<string, PodProcess>()
  #resources: readonly Resource[] = []

  /** `application`: the project folder, for `mode: application`. */
  static async create(application?: string): Promise<LocalRelease> {
    const release = new LocalRelease(await freeBasePort(), application)
    const ca = await createCa()
    const { cert, key } = await issueCertificate(ca, ['127.0.0.1'])
    const cluster = `${randomBytes(32).toString('hex')}\n`
    writeFileSync(release.caFile, ca.cert)
    writeFileSync(release.secretFile, cluster)
    release.secrets.set('synod', {
      cluster,
      access: randomBytes(32).toString('hex'),
      metrics: release.metricsToken,
    })
    release.secrets.set('synod-tls', { 'tls.crt': cert, 'tls.key': key, 'ca.crt': ca.cert })
    return release
  }

  private constructor(base: number, application: string | undefined) {
    const read = async (kind: string, name: string): Promise<Strings> => this.#read(kind, name)
    this.#runtime = new PodRuntime({ folder: this.folder, base, application, read })
    onTestFinished(async ({ task }) => {
      if (task.result?.state === 'fail')
        for (const [name, pod] of this.#running) console.error(`${name}:\n${logTail(pod)}`)
      await this.loseAllMachines()
    })
  }

  /** Starts the missing pods of a manifest together, and replaces the others one at a time. Resolves when all are ready. */
  async apply(manifest: string): Promise<void> {
    this.#resources = resourcesOf(manifest)
    const { replicas } = findResource(this.#resources, 'StatefulSet').spec
    const names = Array.from({ length: replicas }, (_, ordinal) => `synod-${ordinal}`)
    const outdated = names.filter(name => this.#running.has(name))
    await Promise.all(names.filter(name => !outdated.includes(name)).map(name => this.startPod(name)))
    for (const name of outdated.toReversed()) await this.restartPod(name)
  }

  async restartPod(name: string): Promise<void> {
    const { spec } = findResource(this.#resources, 'StatefulSet').spec.template
    await this.#pod(name).stop(spec.terminationGracePeriodSeconds * 1_000)
    await this.startPod(name)
  }

  /** Starts a pod of the StatefulSet, and waits until it is ready. */
  async startPod(name: string): Promise<void> {
    const { template, volumeClaimTemplates } = findResource(this.#resources, 'StatefulSet').spec
    const claims = volumeClaimTemplates.map(({ metadata }: Resource) => ({
      name: metadata.name,
      persistentVolumeClaim: { claimName: `${metadata.name}-${name}` },
    }))
    const spec: Pod['spec'] = { ...template.spec, volumes: [...template.spec.volumes, ...claims] }
    const [{ livenessProbe, readinessProbe }] = spec.containers
    await this.#start(
      name,
      spec,
      async pod => (await pod.passes(readinessProbe)) && pod.passes(livenessProbe),
    )
  }

  /** Starts the pod `synod-dashboard`. The release must have TLS. */
  async startDashboard(): Promise<void> {
    const name = 'synod-dashboard'
    const { spec } = findResource(this.#resources, 'Deployment', name).spec.template
    await this.#start(name, spec, async () => (await this.get(name, '/metrics')).status === 401)
  }

  /** Kills all pods, and deletes their volumes. The Secrets remain. */
  async loseAllMachines(): Promise<void> {
    // The dashboard stops its child process only after SIGTERM.
    await this.#running.get('synod-dashboard')?.stop(30_000)
    await Promise.all([...this.#running.values()].map(pod => pod.stop()))
    this.#running.clear()
    this.#runtime.deleteClaims()
  }

  /** The `--url` of a node. For an application, it ends in `/_synod`. */
  url(name = 'synod-0'): string {
    const { containers }: Pod['spec'] = findResource(this.#resources, 'StatefulSet').spec.template.spec
    const { scheme = 'HTTP', path } = containers[0].readinessProbe.httpGet
    return `${scheme.toLowerCase()}://127.0.0.1:${this.#runtime.port(name)}${path.replace('/readyz', '')}`
  }

  /** Runs a shell command as `kubectl exec` does, and returns its output. Rejects if it fails. */
  async exec(name: string, line: string): Promise<string> {
    const { localize, env } = this.#pod(name)
    return (await promisify(execFile)('sh', ['-c', localize(line)], { env, cwd: this.folder })).stdout
  }

  /** Runs the CLI in the first pod. Absolute paths are those of the pod, and relative ones start at `folder`. */
  synod(words: string): Promise<string> {
    return this.exec('synod-0', `synod ${words} --url ${this.url()}`)
  }

  /** The metrics of all nodes, read with `metricsToken`. */
  async metrics(): Promise<string> {
    const { pathname } = new URL(`${this.url()}/metrics`)
    const nodes = [...this.#running.keys()].filter(name => name !== 'synod-dashboard')
    const responses = await Promise.all(nodes.map(name => this.get(name, pathname, this.metricsToken)))
    return responses.map(({ body }) => body).join('\n')
  }

  /** Sends an HTTPS request, and verifies the pod's certificate. */
  async get(
    name: string,
    path: string,
    token?: string,
  ): Promise<{ status: number | undefined; body: string }> {
    const headers = token === undefined ? {} : { Authorization: `Bearer ${token}` }
    const address = { host: '127.0.0.1', port: this.#runtime.port(name), path }
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request({ ...address, headers, ca: readFileSync(this.caFile), agent: false }, resolve)
        .on('error', reject)
        .end()
    })
    return { status: response.statusCode, body: await text(response) }
  }

  async #start(
    name: string,
    spec: Pod['spec'],
    isReady: (pod: PodProcess) => Promise<boolean>,
  ): Promise<void> {
    const pod = await this.#runtime.start({ metadata: { name }, spec })
    this.#running.set(name, pod)
    await until(`${name} is ready`, () => pod.hasEnded() || isReady(pod))
    assert.ok(!pod.hasEnded(), `${name} has exited: ${logTail(pod)}`)
  }

  #pod(name: string): PodProcess {
    return this.#running.get(name) ?? assert.fail(`${name} is not running`)
  }

  #read(kind: string, name: string): Strings {
    if (kind !== 'Secret') return findResource(this.#resources, kind, name).data ?? {}
    const entries = Object.entries(this.secrets.get(name) ?? assert.fail(`there is no Secret ${name}`))
    return Object.fromEntries(entries.map(([key, value]) => [key, Buffer.from(value).toString('base64')]))
  }
}

function logTail({ logFile }: PodProcess): string {
  return readFileSync(logFile, 'utf8').slice(-2_000)
}

/** Renders the Helm chart, without a Kubernetes cluster. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { devNull } from 'node:os'
import { join } from 'node:path'
import { parseAllDocuments } from 'yaml'
import { root } from '../processes/cluster.fixture.ts'
import { ensureCommit } from '../releases/released.ts'
import { ensureTool } from './programs.ts'

export const chart = join(root, 'deploy/helm/synod')
export const productionValues = join(chart, 'values-production.yaml')
export const manifestFile = join(root, 'deploy/kubernetes/synod.yaml')
export const policyFile = join(root, 'deploy/kubernetes/rollout-policy.yaml')

export interface Resource {
  readonly kind: string
  readonly metadata: { readonly name: string }
  readonly data?: Readonly<Record<string, string>>
  // biome-ignore lint/suspicious/noExplicitAny: each kind has its own schema.
  readonly spec?: any
}

/** The manifest of a release named `synod`. `values` override those in `files`. */
export async function render(values: object = {}, ...files: readonly string[]): Promise<string> {
  const args = [
    'template',
    'synod',
    chart,
    '--namespace=default',
    '--kube-version=1.34.0',
    ...[...files, '-'].map(file => `--values=${file}`),
  ]
  const options = { input: JSON.stringify(values), env: { KUBECONFIG: devNull } }
  return execFileSync(await ensureTool('helm'), args, { ...options, encoding: 'utf8', stdio: 'pipe' })
}

/** The last released manifest that was not generated. */
export async function releasedManifest(): Promise<string> {
  const commit = '686c67cb'
  await ensureCommit(commit)
  return execFileSync('git', ['show', `${commit}:deploy/kubernetes/synod.yaml`], {
    cwd: root,
    encoding: 'utf8',
  })
}

/** Extracts the last released chart without admission policies into a folder, and returns its path. */
export async function releasedChart(folder: string): Promise<string> {
  const commit = '6d6827d0'
  await ensureCommit(commit)
  const input = execFileSync('git', ['archive', commit, 'deploy/helm/synod'], { cwd: root })
  execFileSync('tar', ['-xf', '-', '-C', folder], { input })
  return join(folder, 'deploy/helm/synod')
}

export function resourcesOf(manifest: string): readonly Resource[] {
  return parseAllDocuments(manifest).flatMap(document => {
    assert.deepEqual(document.errors, [])
    return document.toJS() ?? []
  })
}

export function findResource(resources: readonly Resource[], kind: string, name = 'synod'): Resource {
  const found = resources.find(resource => resource.kind === kind && resource.metadata.name === name)
  return found ?? assert.fail(`there is no ${kind} ${name}`)
}

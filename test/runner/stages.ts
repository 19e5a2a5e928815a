/** The stages of each suite. Those that find mistakes fastest come first. */
import { buildPages } from '../../dashboard/server/pages/build.ts'
import { buildPrograms } from '../build/build.ts'
import { ensureChromium } from '../e2e/chromium.ts'
import { ensureTool, tools } from '../kubernetes/programs.ts'
import { ensureNode, nodeVersions } from '../node-versions.ts'
import { ensureCommit, releases } from '../releases/released.ts'
import { ensureServer } from '../server-package.ts'
import { playwright } from './playwright.ts'
import { browserArguments, partsOf, type SuiteName, seedRangesOf, type VitestStage } from './selection.ts'
import { simulate } from './simulation.ts'
import { type Count, type Stage, type StageContext, sum, tool } from './stage.ts'
import { vitest } from './vitest.ts'

export function stagesOf(suite: SuiteName): readonly Stage[] {
  const isFull = suite === 'all'
  const vitestStages = (stage: VitestStage, folder: string, steps: readonly Preparation[]): Stage[] =>
    partsOf(suite, stage).map(({ name, files }) => ({
      name,
      partOf: stage,
      run: after(steps, context => vitest(context, { config: `${folder}/vitest.config.ts`, files })),
    }))
  const downloads = isFull ? [downloadPrograms] : []
  const staticChecks: readonly Stage[] = [
    { name: 'lint', run: context => tool(context, 'biome', ['check', '--error-on-warnings', '.']) },
    { name: 'types', run: checkTypes },
  ]
  return [
    ...(suite === 'rest' ? [] : staticChecks),
    ...vitestStages('unit', '.', [pages]),
    {
      name: 'simulation',
      run: after([buildPrograms], context => simulate(context, seedRangesOf(suite, context.seed))),
    },
    ...vitestStages('contract', 'test/contract', []),
    ...vitestStages('processes', 'test/processes', [pages, ...downloads]),
    ...vitestStages('operators', 'test/processes', []),
    ...vitestStages('releases', 'test/releases', [fetchReleases, pages]),
    ...vitestStages('packages', 'test/processes', [pages, ...downloads]),
    ...vitestStages('chaos', 'test/processes', [pages]),
    {
      name: 'browser',
      run: after([ensureChromium, buildPrograms, pages], context =>
        playwright(context, 'test/e2e/playwright.config.ts', browserArguments(suite)),
      ),
    },
    ...vitestStages('soak', 'test/processes', []),
  ]
}

/** The stages that the names select, in the order of the suite. The name of a split stage selects all of its parts. */
export function stagesNamed(stages: readonly Stage[], names: readonly string[]): readonly Stage[] {
  return stages.filter(({ name, partOf = name }) => names.includes(name) || names.includes(partOf))
}

type Preparation = (context: StageContext) => Promise<unknown>

function after(steps: readonly Preparation[], run: Stage['run']): Stage['run'] {
  return async context => {
    for (const step of steps) await step(context)
    return run(context)
  }
}

/** Concurrent fetches into a shallow clone would fail on its lock file. */
async function fetchReleases(): Promise<void> {
  for (const commit of Object.keys(releases)) await ensureCommit(commit)
}

/** The pages of the dashboard and of the examples, and `synod/react`, need the DOM, so they have their own settings. */
async function checkTypes(context: StageContext): Promise<Count> {
  return sum([
    await tool(context, 'tsc', ['--noEmit']),
    await tool(context, 'tsc', ['--noEmit', '--project', 'dashboard/web']),
  ])
}

/** Builds the dashboard's pages first. Otherwise each cluster starts its own build, which competes with its nodes. */
function pages({ folder }: StageContext): Promise<string> {
  return buildPages(folder)
}

/** Test files run in parallel and share these programs. If one is unavailable, only the tests that need it fail. */
async function downloadPrograms({ write }: StageContext): Promise<void> {
  const warn = (error: Error): void => write(`warning: ${error.message}\n`)
  for (const name of ['nginx', 'haproxy', 'prometheus']) await ensureServer(name).catch(warn)
  for (const version of Object.values(nodeVersions)) await ensureNode(version).catch(warn)
  for (const name of tools) await ensureTool(name).catch(warn)
}

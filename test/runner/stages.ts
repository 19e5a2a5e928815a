/** The stages of both suites. Those that find mistakes fastest come first. */
import { buildPages } from '../../dashboard/server/pages/build.ts'
import { ensureChromium } from '../e2e/chromium.ts'
import { ensureTool, tools } from '../kubernetes/programs.ts'
import { ensureNode, nodeVersions } from '../node-versions.ts'
import { ensureCommit, latestRelease, releases } from '../releases/released.ts'
import { ensureServer } from '../server-package.ts'
import { playwright } from './playwright.ts'
import { filesOf, type SuiteName, seedRangesOf, type VitestStage } from './selection.ts'
import { simulate } from './simulation.ts'
import { type Count, type Stage, type StageContext, sum, tool } from './stage.ts'
import { vitest } from './vitest.ts'

export function stagesOf(suite: SuiteName): readonly Stage[] {
  const isCi = suite === 'ci'
  const files = filesOf(suite)
  const unit = { config: 'vitest.config.ts', files: files.unit }
  const onClusters = (name: VitestStage, folder: 'processes' | 'releases'): Stage => ({
    name,
    run: withPages(async context => {
      if (!isCi && (name === 'processes' || name === 'packages')) await downloadPrograms(context)
      // Concurrent fetches into a shallow clone would fail on its lock file.
      if (name === 'releases')
        for (const commit of isCi ? [latestRelease] : Object.keys(releases)) await ensureCommit(commit)
      const config = `test/${folder}/vitest.config.ts`
      return vitest(context, { config, files: files[name] })
    }),
  })
  const stages: readonly Stage[] = [
    { name: 'lint', run: context => tool(context, 'biome', ['check', '--error-on-warnings', '.']) },
    { name: 'types', run: checkTypes },
    { name: 'unit', run: withPages(context => vitest(context, unit)) },
    { name: 'simulation', run: context => simulate(context, seedRangesOf(suite, context.seed)) },
    {
      name: 'contract',
      run: context => vitest(context, { config: 'test/contract/vitest.config.ts', files: files.contract }),
    },
    onClusters('processes', 'processes'),
    {
      name: 'operators',
      run: context => vitest(context, { config: 'test/processes/vitest.config.ts', files: files.operators }),
    },
    onClusters('releases', 'releases'),
    onClusters('packages', 'processes'),
    onClusters('chaos', 'processes'),
    {
      name: 'browser',
      run: async context => {
        await ensureChromium()
        await buildPages(context.folder)
        return playwright(context, 'test/e2e/playwright.config.ts', isCi ? ['--grep=@ci', '--workers=1'] : [])
      },
    },
  ]
  return stages.filter(({ name }) => !isCi || files[name as VitestStage]?.length !== 0)
}

/** The dashboard's pages run in browsers, so they have their own compiler settings. */
async function checkTypes(context: StageContext): Promise<Count> {
  return sum([
    await tool(context, 'tsc', ['--noEmit']),
    await tool(context, 'tsc', ['--noEmit', '--project', 'dashboard/web']),
  ])
}

/** Builds the dashboard's pages first. Otherwise each cluster starts its own build, which competes with its nodes. */
function withPages(run: Stage['run']): Stage['run'] {
  return async context => {
    await buildPages(context.folder)
    return run(context)
  }
}

/** Test files run in parallel and share these programs. If one is unavailable, only the tests that need it fail. */
async function downloadPrograms({ write }: StageContext): Promise<void> {
  const warn = (error: Error): void => write(`warning: ${error.message}\n`)
  for (const name of ['nginx', 'haproxy', 'prometheus']) await ensureServer(name).catch(warn)
  for (const version of Object.values(nodeVersions)) await ensureNode(version).catch(warn)
  for (const name of tools) await ensureTool(name).catch(warn)
}

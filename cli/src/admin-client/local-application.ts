/** Finds the running application of a project from the entries that its members publish (ND12). */
import { exitCode, Failure } from '@synod/cluster/process/failure.ts'
import { localServers } from '@synod/cluster/process/port-token.ts'
import { packageOf } from './paths.ts'

/** The URLs of the members that were started in the project of `folder`. Throws `Failure` unless they form one cluster. */
export function localApplicationUrls(folder: string): string[] {
  const project = packageOf(folder)
  const all = localServers().flatMap(({ token, application }) =>
    application === undefined ? [] : [{ token, ...application }],
  )
  const members = all.filter(({ cwd }) => packageOf(cwd) === project)
  const clusters = new Set(members.map(({ token }) => token))
  if (clusters.size === 1) return members.map(({ url }) => url)
  const problem =
    clusters.size === 0
      ? `no application is running in ${project}. Start it first, with the server option of join, or name a node with --nodes.`
      : `several applications are running in ${project}. Choose one with --nodes.`
  const choices = (clusters.size === 0 ? all : members).map(({ url, cwd }) => `  --nodes ${url} (in ${cwd})`)
  throw new Failure([problem, ...choices].join('\n'), exitCode.usage)
}

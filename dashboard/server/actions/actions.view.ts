/** What the pages need to run actions, and the state of those that are running. */
import { dataOption } from '@synod/cli'
import {
  clusterCommand,
  isInstalled,
  type MessageType,
  messageTypes,
  quoted,
  trustedCaFile,
} from '@synod/cli/edge'
import { isApplication } from '@synod/cli/overview'
import { z } from 'zod'
import { view } from '../views/view.ts'
import type { LoadView } from './load.ts'
import type { ScenariosView } from './scenarios.ts'

export interface CommandLine {
  /** In place of `cluster` in a command such as `cluster fault reset`: `npx -y pnpm cluster`. */
  readonly before: string
  /** After them: `--data /tmp/shop`, or nothing. */
  readonly after: string
  /** The cluster was started on this machine, so a command can start it again. */
  readonly canStart: boolean
}

/** How commands are called for this cluster, so that a page can show lines to paste into a shell. */
export const commandLine = view({
  query: z.strictObject({}),
  async read(_query, { cluster }): Promise<CommandLine> {
    const { data } = await cluster.view()
    const caFile = trustedCaFile()
    const where =
      data === null ? ['--url', cluster.address, ...(caFile ? ['--ca-file', caFile] : [])] : dataOption(data)
    // An application has the command from its package, in its own folder.
    const isOwn = !isInstalled && isApplication(await cluster.overview())
    const before = isOwn ? 'npx synod' : clusterCommand
    return { before, after: where.map(quoted).join(' '), canStart: data !== null }
  },
})

export const load = view({
  query: z.strictObject({}),
  everyMs: 250,
  read: async (_query, sources): Promise<LoadView> => sources.load.view,
})

/** The fault scenarios, and the last run of each. */
export const stories = view({
  query: z.strictObject({}),
  everyMs: 250,
  read: async (_query, sources): Promise<ScenariosView> => sources.scenarios.view,
})

/** The types of messages that nodes send each other: a fault can name one. */
export const messages = view({
  query: z.strictObject({}),
  read: async (): Promise<Readonly<Record<string, MessageType>>> => messageTypes,
})

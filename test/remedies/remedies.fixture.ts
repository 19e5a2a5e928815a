/** What an operator does for each phrase of a message. Commands and paths come from the message. Each ends with a check of the data. */
import { cpSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { runInNewContext } from 'node:vm'
import { orphanedStates } from '@synod/runtime/host'
import { expect, vi } from 'vitest'
import { withApp } from '../../library/src/hosts/join/salvage.fixture.ts'
import type { Site } from './site.fixture.ts'

export type Remedy = (site: Site, message: string) => Promise<unknown>

function taken(message: string, pattern: RegExp): string {
  expect(message).toMatch(pattern)
  return pattern.exec(message)?.[1] as string
}

async function salvage(site: Site, message: string): Promise<void> {
  await site.shell(taken(message, /`(synod backup --from .*?)`/).replace('DATA_FOLDER', `"${site.data}"`))
}

/** The fault of the environment ends. */
function startAgain(site: Site): Promise<void> {
  vi.restoreAllMocks()
  return site.start()
}

/** From the place where the case has kept it. */
function putBack(site: Site): void {
  cpSync(site.path('moved'), site.data, { recursive: true })
}

function putBackAndStart(site: Site): Promise<void> {
  putBack(site)
  return site.start()
}

function restoreOwn(site: Site): Promise<void> {
  return site.start({ data: site.path('new'), restore: site.path('own.synod') })
}

function backUpOther(site: Site): Promise<string> {
  return site.shell(`synod backup --from ${site.template}/original other.synod && synod verify other.synod`)
}

function deleteOrphaned(site: Site): Promise<void> {
  for (const folder of orphanedStates(site.data)) rmSync(folder, { recursive: true })
  return site.startMembers()
}

export const remedies = {
  async 'join({ restore'(site, message) {
    await salvage(site, message)
    const { data, restore } = runInNewContext(taken(message, /`join(\(.*?\))`/))
    await site.start({ data: site.path(data), restore: site.path(restore) })
  },
  async 'synod start --restore'(site, message) {
    await salvage(site, message)
    await site.startCluster(taken(message, /`(synod start .*?)`/))
  },
  'move the data folder aside'(site) {
    renameSync(site.data, site.path('aside'))
    return site.startMembers()
  },
  'into a new data folder': restoreOwn,
  'restore a backup': restoreOwn,
  'Put the file back': putBackAndStart,
  'put node.db back': putBackAndStart,
  'put the current node.db back': putBackAndStart,
  'put it back': putBackAndStart,
  'put the file back and restart'(site) {
    putBack(site)
    return site.startMembers()
  },
  'move these state files away'(site, message) {
    for (const [at, path] of taken(message, /older than (.*), and this node/)
      .split(', ')
      .entries())
      renameSync(path, site.path(`away${at}`))
    return site.start()
  },
  'to continue without them'(site, message) {
    rmSync(taken(message, /remove (.*?) to continue/))
    return site.start()
  },
  rename(site, message) {
    renameSync(taken(message, /rename (.*) to /), taken(message, /rename .* to (.*), and/))
    return site.start()
  },
  'copy the folder to another disk'(site) {
    vi.restoreAllMocks()
    cpSync(site.data, site.path('copy'), { recursive: true })
    return site.start({ data: site.path('copy') })
  },
  'copy it to a writable folder'(site) {
    vi.restoreAllMocks()
    cpSync(site.path('node.db'), site.path('copy/node.db'))
    cpSync(`${site.data}/map.json`, site.path('copy/map.json'))
    return site.start({ data: site.path('copy') })
  },
  async 'choose another data folder'(site) {
    const before = readdirSync(site.data)
    await withApp({ data: site.path('other') }, async app => app.ready)
    expect(readdirSync(site.data)).toEqual(before)
  },
  'start again': startAgain,
  'free some space': startAgain,
  'restart the node': startAgain,
  'check ': startAgain,
  'raise the limit': startAgain,
  'use a local file system': startAgain,
  'stop that one first': startAgain,
  'start one': site => site.startMembers(),
  'delete them once': deleteOrphaned,
  'move or delete those': deleteOrphaned,
  'use the data folder of': backUpOther,
  'such as .synod/n1': backUpOther,
  async 'start the node once with'(site) {
    await site.start()
    await site.stop()
    await site.shell('synod backup --from data a.synod && synod verify a.synod')
  },
  'set TMPDIR': site => site.shell('TMPDIR=. synod export own.synod --output rows.ndjson'),
  'each node needs'(site) {
    vi.restoreAllMocks()
    return restoreOwn(site)
  },
  'an empty folder with --data': site => site.startCluster('synod start --restore own.synod --data empty'),
  'add --fresh': site => site.startCluster('synod start --restore own.synod --data used --fresh'),
} satisfies Record<string, Remedy>

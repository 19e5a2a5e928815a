/** Runs a dashboard without a launcher, until a signal ends it. */

import { readFileSync } from 'node:fs'
import { Dashboard, dashboardProgram } from '@synod/cluster/launcher/dashboard.ts'
import type { DashboardSettings } from '@synod/cluster/launcher/dashboard-settings.ts'
import { refuseEnded, runUntil, untilSignal } from '@synod/cluster/launcher/signals.ts'
import { adminToken } from '@synod/cluster/node/http/auth/access.ts'
import { loginLink } from '@synod/cluster/node/http/auth/signed-sessions.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import { logToStderr } from '@synod/cluster/text/printable.ts'
import { outliveReader } from './closed-pipe.ts'

/** Without it, there is nothing to serve. A busy machine takes long to start it. */
const readyWithinMs = 120_000
const stopWithinMs = 5000

interface Options {
  readonly settings: DashboardSettings
  /** The folder above that of the dashboard. */
  readonly data: string
  /** Called when the dashboard answers, with a link that lets a browser in. */
  ready(link: string): void
  ended?(): void
}

/** Throws `Failure` if it does not start. Otherwise, it never resolves. */
export async function serveDashboard({ settings, data, ready, ended }: Options): Promise<never> {
  let isServing = false
  const tell = () => {
    if (isServing && page.problem !== undefined) logToStderr(`the dashboard ${page.problem}`)
  }
  const page = new Dashboard(
    dashboardProgram,
    { ...settings.listen, data, tls: settings.tls },
    () => settings,
    tell,
    () => undefined,
  )
  const stop = async () => {
    isServing = false
    await page.child?.end(stopWithinMs)
    ended?.()
  }
  outliveReader()
  const end = untilSignal()
  page.start()
  try {
    await page.settled(end, readyWithinMs)
    refuseEnded(end)
    if (page.problem !== undefined) throw new Failure(`the dashboard ${page.problem}`)
  } catch (error) {
    await stop()
    throw error
  }
  isServing = true
  const token = adminToken(readFileSync(settings.secretFile, 'utf8').trim())
  ready(loginLink(page.child?.spec.url ?? '', token, 'operator'))
  return runUntil(end, { stop })
}
